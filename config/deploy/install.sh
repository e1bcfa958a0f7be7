#!/bin/sh
# Lays the program out as systems have it. Arguments: the program; the same program for this
# machine; what stands before all paths, empty for this machine itself; the prefix.
set -eu
program=$1 here=$2 root=$3 prefix=$4
deploy=$(dirname "$0")

install -D -m 755 "$program" "$root$prefix/bin/dragoman"
"$here" manual "$root$prefix/share"
install -d "$root$prefix/lib/systemd/system" "$root$prefix/lib/sysusers.d" "$root$prefix/share/doc/dragoman"
sed "s|/usr/bin/|$prefix/bin/|" "$deploy/dragoman.service" >"$root$prefix/lib/systemd/system/dragoman.service"
install -m 644 "$deploy/dragoman.sysusers" "$root$prefix/lib/sysusers.d/dragoman.conf"
"$here" config init >"$root$prefix/share/doc/dragoman/dragoman.yaml"
for sample in ../../LICENSE README.md nginx.conf Caddyfile haproxy.cfg grafana.json metrics.md traces.md fail2ban; do
  cp -R "$deploy/$sample" "$root$prefix/share/doc/dragoman/"
done

# What packages do once they are installed.
if [ -z "$root" ] && [ "$(id -u)" = 0 ]; then
  "$deploy/installed.sh"
fi
echo "installed: now \"dragoman config init /etc/dragoman/dragoman.yaml\", and \"systemctl enable --now dragoman\""
