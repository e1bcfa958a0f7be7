#!/bin/sh
# A purge deletes the files that "dragoman config init" writes. Other files and the stored data
# stay, because they cannot be generated again.
set -e
[ "$1" = purge ] || exit 0
for file in dragoman.yaml admin.key livekit.secret users nginx.conf Caddyfile haproxy.cfg nginx-443.conf nginx-443-stream.conf haproxy-443.cfg; do
  rm -f "/etc/dragoman/$file"
done
rmdir /etc/dragoman 2>/dev/null || true
for dir in /etc/dragoman /var/lib/dragoman; do
  [ ! -d "$dir" ] || echo "dragoman: $dir was kept; delete it if you no longer need its files"
done
