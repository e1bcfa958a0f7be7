# deb and rpm packages, built by "make package". ROOT is the tree that they install.
name: dragoman
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: ${MAINTAINER}
description: |
  A WebRTC conferencing server
  Clients of Ahoy, asn, k3k, LiveKit, NkMEDIA and Spreed meet in the same rooms.
license: Apache-2.0
# For ACME, OpenID Connect, mail and webhooks over TLS.
recommends: [ca-certificates]
# Composes recordings into one file.
suggests: [ffmpeg]
# The install script needs a shell and useradd.
overrides:
  deb:
    suggests: [ffmpeg, fonts-noto-core, fonts-noto-cjk, fonts-noto-color-emoji]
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
  postremove: config/deploy/purged.sh
