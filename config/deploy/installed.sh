#!/bin/sh
# Creates the node's system user, and a configuration directory that only root and that user
# can read.
set -e
if command -v systemd-sysusers >/dev/null 2>&1; then
  systemd-sysusers dragoman.conf
elif ! getent passwd dragoman >/dev/null; then
  useradd --system --user-group --home-dir /var/lib/dragoman --shell /usr/sbin/nologin dragoman
fi
install -d -m 2750 -g dragoman /etc/dragoman
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
fi
