#!/bin/sh
# Installs the program with its manual and samples. Arguments: the binary; a binary that runs
# on this host; the destination root, empty for this host; the prefix.
set -eu
umask 022
program=$1 here=$2 root=$3 prefix=${4%/}
deploy=$(dirname "$0")

install -D -m 755 "$program" "$root$prefix/bin/dragoman"
"$here" manual "$root$prefix/share"
install -d "$root$prefix/lib/systemd/system" "$root$prefix/lib/sysusers.d" "$root$prefix/share/doc/dragoman"
sed "s|/usr/bin/|$prefix/bin/|" "$deploy/dragoman.service" >"$root$prefix/lib/systemd/system/dragoman.service"
install -m 644 "$deploy/dragoman.sysusers" "$root$prefix/lib/sysusers.d/dragoman.conf"
"$here" config init --data-dir /var/lib/dragoman >"$root$prefix/share/doc/dragoman/dragoman.yaml"
"$deploy/manual.sh" "$root$prefix/share/doc/dragoman"
"$deploy/notices.sh" "$program" >"$root$prefix/share/doc/dragoman/THIRD-PARTY-NOTICES"
# cp takes the modes of the clone, and a file that is replaced keeps those of an earlier installation.
chmod -R u=rwX,go=rX "$root$prefix/share/doc/dragoman"
chmod 644 "$root$prefix/lib/systemd/system/dragoman.service"
(cd "$root$prefix/share" && chmod 644 man/man[15]/dragoman* bash-completion/completions/dragoman zsh/site-functions/_dragoman fish/vendor_completions.d/dragoman.fish)

# Only the prefixes that systemd searches get the packages' post-install script, which changes the host.
case "$root:$prefix:$(id -u)" in
:/usr:0 | :/usr/local:0)
  "$deploy/installed.sh"
  echo "installed: now \"dragoman config init /etc/dragoman/dragoman.yaml\", and \"systemctl enable --now dragoman\""
  ;;
*) echo "installed in $root$prefix; no user or service was set up" ;;
esac
