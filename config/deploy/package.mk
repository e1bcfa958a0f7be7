# Installation and packaging targets, included by the Makefile.
#
#   make install PREFIX=/usr/local           builds and installs for this machine
#   make package                             bin/packages: .deb, .rpm and an archive, amd64 and arm64

PREFIX     ?= /usr/local
DESTDIR    ?=
ARCHES     ?= amd64 arm64
PACKAGES   ?= bin/packages
MAINTAINER ?= $(shell git config user.name) <$(shell git config user.email)>
HERE       := $(shell $(GO) env GOHOSTARCH)
DEPLOY     := config/deploy
# A static binary, with its version from git.
RELEASE    := CGO_ENABLED=0 GOOS=linux $(GO) build -buildvcs=auto -trimpath -ldflags "-s -w"
# The binary to install. By default it is built first.
BINARY     ?= bin/release/$(HERE)/dragoman

.PHONY: install package image image-ffmpeg caddy pgbouncer fail2ban pebble helm promtool systemd qemu guest FORCE

# The programs that the tests of the samples need. Debian has no Helm.
export PATH := $(CURDIR)/bin/helm/bin:$(CURDIR)/bin/prometheus/usr/bin:$(PATH)
test-long: caddy pgbouncer fail2ban pebble helm promtool systemd guest
release-check: guest

caddy:
	@command -v caddy >/dev/null 2>&1 || $(call install,caddy)

pgbouncer: # Debian installs it in /usr/sbin
	@[ -x /usr/sbin/pgbouncer ] || command -v pgbouncer >/dev/null 2>&1 || $(call install,pgbouncer)

fail2ban:
	@command -v fail2ban-regex >/dev/null 2>&1 || $(call install,fail2ban)

pebble:
	@command -v pebble >/dev/null 2>&1 || $(call install,pebble)

systemd:
	@command -v systemd-analyze >/dev/null 2>&1 || $(call install,systemd)

# The virtual machine of e2e/installed, and the package from which it upgrades.
guest: qemu iproute2 bin/guest/disk $(PREVIOUS).deb

qemu:
	@command -v qemu-system-x86_64 >/dev/null 2>&1 || $(call install,qemu-system-x86)

bin/guest/disk: e2e/installed/guest.sh
	@echo "building a Debian guest, which takes some minutes"
	@dpkg -s mmdebstrap e2fsprogs >/dev/null 2>&1 || $(call install,mmdebstrap e2fsprogs)
	@dpkg -s debian-archive-keyring >/dev/null 2>&1 && [ -f /usr/share/keyrings/debian-archive-trixie-stable.gpg ] || $(call install,debian-archive-keyring)
	$< $(@D)

$(PREVIOUS).deb: # a clone, because the package takes its version from Git
	rm -rf bin/_package && git clone -q --shared --no-checkout . bin/_package
	git -C bin/_package checkout -q $(PREVIOUS:bin/dragoman-%=%)
	$(MAKE) -C bin/_package package ARCHES=amd64 PACKAGES=bin/packages MAINTAINER='Test <test@example.org>'
	mv bin/_package/bin/packages/*.deb $@ && rm -rf bin/_package

promtool: # unpacked, not installed: Debian 12 has it in the package that starts a Prometheus server
	@command -v promtool >/dev/null 2>&1 || { echo "promtool is missing: unpacking Debian's package into bin/prometheus"; \
	  mkdir -p bin/prometheus && cd bin/prometheus && apt-get update -qq && \
	  { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; } && dpkg-deb -x prom*.deb .; }

helm: # from conda-forge, or else built by Go, which takes some minutes
	@command -v helm >/dev/null 2>&1 || \
	  { command -v micromamba >/dev/null 2>&1 && micromamba create -y -q -p bin/helm -c conda-forge kubernetes-helm; } || \
	  GOBIN=$(CURDIR)/bin/helm/bin $(GO) install helm.sh/helm/v3/cmd/helm@v3.19.5

install: $(BINARY) ## install below PREFIX (/usr/local), with unit, manual pages and completions
	GO="$(GO)" $(DEPLOY)/install.sh $(BINARY) $(BINARY) "$(DESTDIR)" "$(PREFIX)"

# Packages of all architectures are laid out by this host's binary.
package: bin/release/$(HERE)/dragoman $(ARCHES:%=bin/release/%/dragoman) ## make packages in bin/packages
	@mkdir -p $(PACKAGES)
	@export GO="$(GO)"; for arch in $(ARCHES); do \
	  root=bin/release/$$arch/root; rm -rf $$root; \
	  $(DEPLOY)/install.sh bin/release/$$arch/dragoman bin/release/$(HERE)/dragoman $$root /usr >/dev/null || exit 1; \
	  version=$$(bin/release/$(HERE)/dragoman --version | cut -d' ' -f3); \
	  for format in deb rpm; do \
	    ARCH=$$arch ROOT=$$root VERSION=$$version MAINTAINER="$(MAINTAINER)" \
	      $(GO) tool -modfile=.ci/package/go.mod nfpm package -f $(DEPLOY)/nfpm.yaml -p $$format -t $(PACKAGES)/ || exit 1; \
	  done; \
	  $(DEPLOY)/install.sh bin/release/$$arch/dragoman bin/release/$(HERE)/dragoman $$root/archive /usr/local >/dev/null || exit 1; \
	  tar -C $$root/archive/usr/local --owner=0 --group=0 -czf $(PACKAGES)/dragoman_$${version}_linux_$$arch.tar.gz . || exit 1; \
	done
	@ls -l $(PACKAGES)

bin/release/%/dragoman: FORCE
	@mkdir -p $(@D)
	GOARCH=$* $(RELEASE) -o $@ ./cmd/dragoman

# The default image format of podman and buildah has no HEALTHCHECK.
BUILDER     ?= $(firstword $(foreach b,docker podman buildah,$(shell command -v $(b))) docker)
BUILD_IMAGE  = BUILDAH_FORMAT=docker $(BUILDER) build -f $(DEPLOY)/Dockerfile $(IMAGE_FLAGS)

image: ## build the container image dragoman with docker, podman or buildah
	$(BUILD_IMAGE) -t dragoman .

image-ffmpeg: ## build the image dragoman:latest-ffmpeg, which composes recordings
	$(BUILD_IMAGE) --target ffmpeg -t dragoman:latest-ffmpeg .
