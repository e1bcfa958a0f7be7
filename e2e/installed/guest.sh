#!/bin/sh
# Builds the disk, the kernel and the initial RAM disk of the Debian guest in a directory. It needs root.
set -eu
out=$1
root=$out/root
rm -rf "$out"
mkdir -p "$out"

# The guest has no route to a mirror, so it already has the other packages of docs/install.md.
system=systemd-sysv,udev,dbus,linux-image-cloud-amd64,openssh-server,ca-certificates,iproute2,systemd-coredump,fail2ban,python3-systemd
guide=ffmpeg,nginx,libnginx-mod-stream,certbot,python3-certbot-nginx
mmdebstrap --quiet --variant=minbase --architectures=amd64 --include="$system,$guide" trixie "$root"

echo meet >"$root/etc/hostname"
printf '127.0.0.1 localhost meet\n::1 localhost\n192.0.2.2 meet.example.org\n' >"$root/etc/hosts"
: >"$root/etc/resolv.conf"
printf '[Match]\nType=ether\n[Network]\nAddress=192.0.2.2/24\nGateway=192.0.2.1\n' >"$root/etc/systemd/network/test.network"

# Only the test's network namespace can reach the guest, so root needs no password.
printf 'PermitRootLogin yes\nPermitEmptyPasswords yes\nUsePAM no\n' >"$root/etc/ssh/sshd_config.d/test.conf"
chroot "$root" passwd --quiet --delete root
chroot "$root" useradd visitor

# Emulated, the periodic jobs would take minutes of CPU time. The test runs fail2ban's filter itself.
rm -rf "$root/etc/systemd/system/timers.target.wants"
chroot "$root" systemctl --quiet disable fail2ban
chroot "$root" systemctl --quiet enable systemd-networkd

cp "$root"/boot/vmlinuz-* "$out/kernel"
cp "$root"/boot/initrd.img-* "$out/initrd"
/sbin/mke2fs -q -t ext4 -d "$root" "$out/disk.new" 4G
rm -rf "$root"
mv "$out/disk.new" "$out/disk"
