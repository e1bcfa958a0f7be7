# Packages for Debian and Fedora and their kin: make package. ROOT is what they install.
name: dragoman
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: ${MAINTAINER}
description: |
  A conferencing bridge
  Clients of several old protocols connect to it unmodified, and meet in the same rooms.
license: Apache-2.0
# For ACME, OpenID Connect, mail and webhooks over TLS.
recommends: [ca-certificates]
# The install script needs a shell and useradd.
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [/bin/sh, /usr/bin/install, /usr/sbin/useradd]
contents:
  - src: ${ROOT}/usr
    dst: /usr
    type: tree
    expand: true
scripts:
  postinstall: config/deploy/installed.sh
  preremove: config/deploy/removed.sh
