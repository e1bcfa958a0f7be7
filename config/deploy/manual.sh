#!/bin/sh
# Copies the manual, with the samples and wire references to which it links, into the directory given as the argument.
set -eu
mkdir -p "$1"
target=$(cd "$1" && pwd)
cd "$(dirname "$0")"

# A pattern would also match an operator's own files, such as compose.override.yaml, which may have secrets.
cp -R nginx.conf nginx-443.conf nginx-443-stream.conf nginx-cluster.conf nginx-watch.conf haproxy.cfg haproxy-443.cfg haproxy-cluster.cfg \
  Caddyfile compose.yaml compose.cluster.yaml compose.recording.yaml captions.mjs grafana.json alerts.yaml fail2ban chart "$target/"
cd ../..
rm -rf "$target/docs" # pages of an earlier installation
cp -R --parents LICENSE README.md CHANGELOG.md SECURITY.md docs dialects/*/PROTOCOL.md dialects/asn/VENDOR.md dialects/asn/schema/conference.asn1 "$target/"

# The samples are in the top directory, and the contributors' pages are only in the source tree.
find "$target" -name '*.md' -exec sed -i -E \
  -e 's|(\]\((\.\./)*)config/deploy/|\1|g' \
  -e 's|\[([^]]+)\]\(CONTRIBUTING\.md\)|\1 (CONTRIBUTING.md in the source tree)|' {} +
