# Every target works on a fresh Debian host with Go and make. A target installs the
# other programs that it needs, and reports that. The targets that run JavaScript also need
# Node.js 26, and test-long needs micromamba.

GO      ?= go
BIN     := bin/dragoman
# A shared lint cache would keep the paths of other checkouts, to which the exclusions do not apply.
LINT_CACHE := GOLANGCI_LINT_CACHE=$(CURDIR)/bin/lint
LINTER  := -modfile=.ci/lint/go.mod golangci-lint
LINT    := $(LINT_CACHE) $(GO) tool $(LINTER)
FUZZ    ?= 10s
LIVEKIT := bin/livekit-server
PREVIOUS := bin/dragoman-f81e182b
RELEASES := bin/dragoman-57d64ed0 $(PREVIOUS)
LIVEKIT_JS := e2e/browser/livekit/node_modules/livekit-client/dist/livekit-client.umd.js
ICAL_JS := e2e/browser/calendar/node_modules/ical.js/package.json
AXE_JS  := e2e/browser/axe/node_modules/axe-core/axe.min.js
AGENTS_JS := e2e/agents/worker/node_modules/.package-lock.json
OIDC_JS := e2e/hosts/provider/node_modules/.package-lock.json
BENCH   ?= --rounds 3
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
# -trimpath lets checkouts share the build cache.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath
# The program is static. Only the race detector needs cgo.
export CGO_ENABLED := 0
# The compiler and the linker collect garbage only near 1 GiB, which saves a sixth of their CPU time.
TOOLS   := -toolexec 'env GOGC=off GOMEMLIMIT=1GiB'
# These libraries only compute, and are many times slower with the race detector's instrumentation.
UNCHECKED := modernc.org/sqlite/lib modernc.org/libc modernc.org/memory golang.org/x/crypto/blowfish golang.org/x/crypto/argon2 \
  $(addprefix github.com/thesyncim/gopus/internal/,celt silk opusmath rangecoding) \
  github.com/go-text/typesetting/font/opentype/... github.com/spf13/pflag
RACE_FLAGS := -race $(foreach p,$(UNCHECKED),'-gcflags=$(p)=-race=false')
# Without instrumentation, Go's size-specialized allocators would bypass the detector, which then reports reused memory as a race.
RACE_ENV := CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc
# By default, every process with the race detector sleeps for a second when it exits.
RACE    := $(RACE_ENV) GORACE="atexit_sleep_ms=0 $$GORACE" $(GO) test $(RACE_FLAGS)
# These packages hold meetings with real media or processes, so the product's timeouts run on the host's clock.
# The gate runs them last, one at a time. Their tests must import e2e/testkit, which waits for the lock.
REALTIME := media cluster/relay cluster/livekit e2e/stage e2e/dragomantest e2e/whip e2e/replays e2e/guards e2e cmd/dragoman e2e/days
# These packages start no goroutines in the gate, so the race detector has nothing to check.
SEQUENTIAL := config e2e/documents dialects/asn/rose/gen media/forward media/layer media/sdp media/srtp
# These tests only repeat, many times over, steps that other tests take under the race detector.
REPETITIVE := BansAreBounded|RestrictionsCannotBeShed|RareMeetings|OutageWithStatus500LosesNothing
# Many tests wait, so one more package than there are cores runs at a time.
JOBS    ?= $(shell expr $$(nproc 2>/dev/null || echo 2) + 1)
JS_LINT := .ci/lint/node_modules/.package-lock.json

.PHONY: run cluster build test test-fast test-race test-smoke test-long test-clients test-flaky test-shaken bench net profile lint vuln docs fmt fuzz demo chromium firefox webkit npm postgresql iproute2 nftables nginx haproxy baresip sipp kamailio postfix espeak-ng pocketsphinx ffmpeg fonts gstreamer seaweedfs ffmpeg-whip mediamtx clean help

help: ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  %-14s %s\n", $$1, $$2}'

run: build ## start one node on loopback; prints the address to open
	$(BIN) serve --dev

cluster: build ## start three nodes of a cluster on loopback; prints the address to open
	@config/deploy/cluster.sh $(BIN)

build: ## build bin/dragoman
	@mkdir -p bin
	$(GO) build $(TOOLS) -trimpath -ldflags "-X main.version=$(VERSION)" -o $(BIN) ./cmd/dragoman

# Build constraints assign test files to the tiers; see TESTING.md. GOGC trades memory for CPU time.
# The target lint includes go vet, which here would type-check every library again.
# In the second command, the timeout includes the wait for the lock.
GATE = GOGC=400 $(GO) test $(TOOLS) -vet=off -p $(JOBS)
test: ## run the test gate; needs only Go
	$(GATE) $$($(GO) list -e -find ./... | grep -vx $(REALTIME:%=-e dragoman/%)); status=$$?; \
	TEST_LOCK='$(CURDIR)/Makefile' $(GATE) -timeout 30m $(REALTIME:%=./%) && exit $$status

test-fast: test

# -short reduces the seeds, matrices and crowds that the gate runs in full.
test-race: ## run the tests without real-time deadlines under the race detector; needs a C compiler
	GOGC=400 $(RACE) -p $(JOBS) -short -skip '^Test($(REPETITIVE))$$' -timeout 20m $$($(GO) list -e ./... | grep -vx $(SEQUENTIAL:%=-e dragoman/%))

.PHONY: test-compile
test-compile: ## compile the tests that neither lint nor the other steps of .ci/run cover; needs a C compiler
	@GO=$(GO) GOGC=400 .ci/compile env $(RACE_ENV) $(GO) list $(RACE_FLAGS)

# A workspace replaces the example's "go mod tidy". It has the versions of go.mod, and shares the build cache with the other
# targets; a module that is only replaced would be compiled again.
EXAMPLE := GOWORK=$(CURDIR)/bin/example.work
bin/example.work:
	@mkdir -p bin && rm -f $@
	$(EXAMPLE) $(GO) work init $(CURDIR) $(CURDIR)/e2e/example

.PHONY: test-example bin/example.work
test-example: bin/example.work ## run the example suite, a module that imports this one
	$(EXAMPLE) GOGC=400 $(GO) test -C e2e/example $(TOOLS) -vet=off ./...

test-smoke: chromium postgresql npm $(OIDC_JS) ## run the store on PostgreSQL, the lobby's scripts, single sign-on, and one meeting in Chromium
	$(GO) test -tags smoke -count=1 -p 1 -skip '/^sqlite$$' ./bridge/store ./dialects/lobby ./e2e/browser
	$(GO) test -tags smoke -count=1 -run RealProvider ./e2e/hosts

LOGS ?= bin/logs/$@
LONG_JOBS ?= 2
test-long: espeak-ng pocketsphinx ffmpeg fonts gstreamer chromium firefox webkit postgresql iproute2 nftables nginx haproxy baresip sipp kamailio postfix seaweedfs ffmpeg-whip mediamtx $(RELEASES) $(LIVEKIT) $(LIVEKIT_JS) $(AXE_JS) $(ICAL_JS) $(AGENTS_JS) $(OIDC_JS) ## run browsers, LiveKit, proxies, packages, full matrices and real media under the race detector (PKG=./e2e RUN=Loss selects; AGAIN=failed repeats)
	@GO=$(GO) LOGS=$(LOGS) LONG_JOBS=$(LONG_JOBS) PREVIOUS=$(abspath $(PREVIOUS)) ONLY='$(value ONLY)' PKG='$(PKG)' RUN='$(value RUN)' .ci/long env $(RACE)

.PHONY: release-check
release-check: chromium ffmpeg postgresql iproute2 nftables nginx systemd $(RELEASES) $(LIVEKIT) $(LIVEKIT_JS) ## run the tests that decide on a release, and print one table; needs root (ONLY=days selects)
	@GO=$(GO) LOGS=$(LOGS) PREVIOUS=$(abspath $(PREVIOUS)) ONLY='$(value ONLY)' .ci/release-check

test-clients: build chromium ffmpeg nginx postgresql iproute2 $(OIDC_JS) ## hold a meeting of the vendors' web clients in the directory CLIENTS; needs root
	$(GO) test -tags clients -count=1 -v -timeout 90m ./e2e/clients -clients '$(if $(CLIENTS),$(shell realpath -m '$(CLIENTS)'))' $(FLAGS)

TIMES ?= 10
test-flaky: ## run the gate's tests of PKG, TIMES times, while another process keeps a core busy
	@(while :; do :; done) & trap "kill $$!" EXIT INT TERM; \
	$(GO) test -count=$(TIMES) -timeout 0 -run '$(value RUN)' $(or $(PKG),./...)

test-shaken: ## run the gate's tests of PKG, TIMES times, with goroutines that yield at random
	overlay=$$(GO=$(GO) .ci/shake bin/shake) && \
	$(GO) test -overlay $$overlay -count=$(TIMES) -cpu=1 -timeout 0 -run '$(value RUN)' $(or $(PKG),./...)

.PHONY: mutate
mutate: ## run the tests of PKG on a seeded sample of its mutants (MUTANTS=30 SEED=1)
	@GO=$(GO) RUN='$(value RUN)' ONLY='$(value ONLY)' .ci/mutate/run

bench: build postgresql $(PREVIOUS) $(LIVEKIT) ## measure forwarding and the other interfaces beside a LiveKit server, and run the Go benchmarks (BENCH="--duration 3s" is short)
	$(GO) test -run '^$$' -bench . -benchmem -tags smoke ./bridge/... ./media/...
	$(GO) test -run '^$$' -bench . -benchmem -tags long ./cluster/livekit
	$(GO) test -run '^$$' -bench 'Joins|Class' -benchtime 1x -tags long ./e2e/cluster
	$(GO) test -run '^$$' -bench 'Chat|RoomService' -benchmem ./dialects/livekit ./dialects/nkmedia ./dialects/spreed
	$(GO) test -run '^$$' -bench . -benchmem ./config ./dialects/transcript/naming ./e2e/transcript/listing
	$(GO) test -run '^$$' -bench Interfaces -benchtime 3x -tags long ./e2e/livekit
	$(GO) test -run '^$$' -bench YearsOfRequests -benchtime 10x -timeout 1h -tags long ./cmd/dragoman
	$(BIN) bench --previous $(PREVIOUS) --livekit $(LIVEKIT) $(BENCH)

.PHONY: scorecard
scorecard: ## score congestion control in simulated meetings, and fail if a row is worse than stored (FLAGS=-scorecard.update stores)
	GOGC=400 GOMEMLIMIT=1GiB $(GO) test -tags long -vet=off -count=1 -v -timeout 0 -run '^TestScorecard$$' ./media $(FLAGS)

ROUNDS ?= 3
.PHONY: net-livekit net-lines net-sites
net: ## measure audio and video on poor networks in Chromium: net-livekit, then net-lines
	$(MAKE) -j1 net-livekit net-lines

net-lines: build chromium ffmpeg iproute2 nftables $(PREVIOUS) ## measure legacy clients on slow lines, beside direct calls and the previous release; needs root (ONLY=ahoy selects)
	TEST_BINARY=$(abspath $(BIN)) $(GO) test -tags long -count=1 -v -timeout 0 -run '^TestSlowLines$$' ./e2e/browser \
	  -net.rows '$(or $(value ONLY),.)' -net.rounds $(ROUNDS) -net.against '$(abspath $(PREVIOUS))' $(FLAGS)

net-livekit: chromium $(LIVEKIT) $(LIVEKIT_JS) ## measure livekit-client on poor networks, beside a LiveKit server (15 minutes for each of ROUNDS; ONLY=uplink selects)
	$(GO) test -run '^$$' -tags long -bench PoorNetworks -benchtime $(ROUNDS)x -timeout 0 ./e2e/browser -net.rows '$(value ONLY)' $(FLAGS)

net-sites: build postgresql iproute2 $(PREVIOUS) $(LIVEKIT) ## measure a cluster and federations across a poor link; needs root (ONLY=cluster selects)
	$(GO) test -tags long -count=1 -v -timeout 0 ./e2e/sites -sites.binary $(abspath $(BIN)) -sites.rows '$(or $(value ONLY),.)' $(FLAGS)

.PHONY: recovery
ROWS ?= (tcp-reset|udp-starts)/tcp/lobby|udp-stops/udp|(guest-drop-3s|microphone-stall)/udp/lobby|guest-drop-10s/tcp/livekit
AGAINST ?= $(PREVIOUS)
recovery: build chromium ffmpeg iproute2 nftables nginx $(AGAINST) $(LIVEKIT_JS) ## measure how calls recover from faults in Chromium, beside the previous release; needs root (ROWS=. runs all rows)
	TEST_BINARY=$(abspath $(BIN)) $(GO) test -tags long -count=1 -v -timeout 0 -run '^TestRecovery$$' ./e2e/browser \
	  -recovery.rows '$(value ROWS)' -recovery.against '$(abspath $(AGAINST))' $(FLAGS)

profile: build ## show where forwarding spends its time, as a flame graph in the browser
	$(BIN) bench --scenario "1 publisher to 200" --profile bin/cpu.prof
	$(GO) tool pprof -http 127.0.0.1:0 $(BIN) bin/cpu.prof

$(LIVEKIT): e2e/livekitd/go.mod
	@echo "building a LiveKit server, which takes some minutes the first time"
	$(GO) build -C e2e/livekitd -o $(CURDIR)/$@ github.com/livekit/livekit-server/cmd/server

$(RELEASES): # from this repository's history
	mkdir -p bin/_$(@F) && git archive $(@:bin/dragoman-%=%) | tar -x -C bin/_$(@F)
	$(GO) build -C bin/_$(@F) -buildvcs=false -o $(CURDIR)/$@ ./cmd/dragoman; status=$$?; rm -rf bin/_$(@F); exit $$status

# npm ci installs exactly the versions in the lock file.
$(LIVEKIT_JS): e2e/browser/livekit/package-lock.json | npm
	npm ci --prefix e2e/browser/livekit --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(ICAL_JS): e2e/browser/calendar/package-lock.json | npm
	npm ci --prefix e2e/browser/calendar --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(AXE_JS): e2e/browser/axe/package-lock.json | npm
	npm ci --prefix e2e/browser/axe --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(AGENTS_JS): e2e/agents/worker/package-lock.json | npm
	npm ci --prefix e2e/agents/worker --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(OIDC_JS): e2e/hosts/provider/package-lock.json | npm
	npm ci --prefix e2e/hosts/provider --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

$(JS_LINT): .ci/lint/package-lock.json | npm
	npm ci --prefix .ci/lint --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

lint: $(JS_LINT) $(AGENTS_JS) bin/example.work ## lint Go and JavaScript, and type-check JavaScript
	$(LINT) run ./...
	linter=$$($(GO) tool -n $(LINTER)) && $(EXAMPLE) $(LINT_CACHE) "$$linter" run ./e2e/example/... # a workspace refuses -modfile
	.ci/lint/node_modules/.bin/eslint --config .ci/lint/eslint.config.mjs --max-warnings 0 .
	node .ci/lint/typecheck.mjs

# Not part of CI: the result changes with the database at vuln.go.dev, not only with the code.
vuln: ## report known vulnerabilities in reachable code; needs network access (VULNDB=URL selects a mirror)
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(if $(VULNDB),-db $(VULNDB)) ./...

docs: ## regenerate the configuration, command and metric references
	$(GO) test ./config -run TestReferenceIsCurrent -update
	$(GO) test ./cmd/serve -run TestTableOfMetrics -update
	$(GO) test ./cmd/dragoman -run TestDocsAreCurrent -update-docs

.PHONY: screenshots
screenshots: chromium ## renew docs/images in Chromium
	$(GO) test -tags long -count=1 -run '^TestScreenshots' ./e2e/browser -update-screenshots

fmt: ## format
	$(LINT) fmt ./...

fuzz: ## fuzz every decoder for FUZZ each (default 10s)
	@for p in $$($(GO) list ./...); do \
	  for f in $$($(GO) test -list '^Fuzz' $$p | grep '^Fuzz'); do \
	    echo "== $$p $$f"; \
	    $(GO) test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZ) $$p || exit 1; \
	  done; \
	done

demo: build ## play a scripted mixed meeting and print which dialects received which media
	$(BIN) demo

chromium: # the headless shell needs a third less CPU; the full browser is the fallback
	@command -v chromium-headless-shell >/dev/null 2>&1 || ( $(call install,chromium-headless-shell) ) || command -v chromium

firefox:
	@command -v firefox-esr >/dev/null 2>&1 || command -v firefox >/dev/null 2>&1 || $(call install,firefox-esr)

webkit: # WebKitGTK has no headless mode
	@dpkg -s webkit2gtk-driver xvfb xauth >/dev/null 2>&1 || $(call install,webkit2gtk-driver xvfb xauth)

NODE_MAJOR := 26
npm: # not installed: Debian's Node.js is too old
	@found=$$(node --version 2>/dev/null); major=$${found%%.*}; [ "$${major#v}" -ge $(NODE_MAJOR) ] 2>/dev/null || { \
	  echo "Node.js $(NODE_MAJOR) or later is required, but the PATH has $${found:-none}: install it from https://nodejs.org"; exit 1; }
	@command -v npm >/dev/null 2>&1 || { echo "npm is missing: install Node.js $(NODE_MAJOR) with npm from https://nodejs.org"; exit 1; }

postgresql: # the server's programs are not on PATH in Debian
	@ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || command -v initdb >/dev/null 2>&1 || $(call install,postgresql)

nginx: # Debian installs it in /usr/sbin
	@[ -x /usr/sbin/nginx ] || command -v nginx >/dev/null 2>&1 || $(call install,nginx)
	@[ -f /usr/lib/nginx/modules/ngx_stream_module.so ] || $(call install,libnginx-mod-stream)
	@[ -f /usr/lib/nginx/modules/ngx_rtmp_module.so ] || $(call install,libnginx-mod-rtmp)

haproxy:
	@[ -x /usr/sbin/haproxy ] || command -v haproxy >/dev/null 2>&1 || $(call install,haproxy)

baresip:
	@command -v baresip >/dev/null 2>&1 || $(call install,baresip-core)

sipp:
	@command -v sipp >/dev/null 2>&1 || $(call install,sip-tester)

kamailio: # unpacked, not installed: the package would start a SIP server on all interfaces
	@[ -x /usr/sbin/kamailio ] || [ -x bin/kamailio/usr/sbin/kamailio ] || { echo "kamailio is missing: unpacking Debian's package into bin/kamailio"; \
	  mkdir -p bin/kamailio && cd bin/kamailio && apt-get update -qq && apt-get download -qq kamailio && dpkg-deb -x kamailio_*.deb .; }

postfix: # with saslauthd; unpacked, not installed: the package would replace the host's mail server
	@dpkg -s libsasl2-modules libnsl2 libicu72 libldap-2.5-0 >/dev/null 2>&1 || $(call install,libsasl2-modules libnsl2 libicu72 libldap-2.5-0)
	@[ -x bin/postfix/usr/sbin/saslauthd ] || { echo "Postfix is missing: unpacking Debian's packages into bin/postfix"; \
	  mkdir -p bin/postfix && cd bin/postfix && apt-get update -qq && apt-get download -qq postfix sasl2-bin && \
	  dpkg-deb -x postfix_*.deb . && dpkg-deb -x sasl2-bin_*.deb .; }

pocketsphinx: # speech recognition for the manual's caption worker
	@{ command -v pocketsphinx_continuous && ls /usr/share/pocketsphinx/model/en-us /usr/share/pocketsphinx/test; } >/dev/null 2>&1 || $(call install,pocketsphinx pocketsphinx-en-us pocketsphinx-testdata)

espeak-ng: # speech for the tests of audio
	@command -v espeak-ng >/dev/null 2>&1 || $(call install,espeak-ng)

ffmpeg: # video files for the codec matrix
	@command -v ffmpeg >/dev/null 2>&1 || $(call install,ffmpeg)

fonts: # for the names in recordings
	@for pair in NotoSansThai:core NotoSansCJK:cjk NotoColorEmoji:color-emoji; do \
	  find /usr/share/fonts -name "$${pair%:*}*" 2>/dev/null | grep -q . || $(call install,fonts-noto-$${pair#*:}) || exit 1; \
	done

GSTREAMER := python3-gi gir1.2-gst-plugins-bad-1.0 gstreamer1.0-nice $(addprefix gstreamer1.0-plugins-,base good bad ugly)
gstreamer: # webrtcbin, its encoders and its Python bindings, for the codec matrix
	@dpkg -s $(GSTREAMER) >/dev/null 2>&1 || $(call install,$(GSTREAMER))

SEAWEEDFS := 4.18
seaweedfs: # an S3 server for the recording tests; Debian has no package
	@command -v weed >/dev/null 2>&1 || [ -x bin/seaweedfs/bin/weed ] || { \
	  command -v micromamba >/dev/null 2>&1 || { \
	    echo "SeaweedFS is missing: install micromamba (https://mamba.readthedocs.io), or put weed $(SEAWEEDFS) on the PATH"; exit 1; }; \
	  echo "SeaweedFS is missing: installing conda-forge's package into bin/seaweedfs"; \
	  micromamba create -q -y -p $(CURDIR)/bin/seaweedfs --override-channels -c conda-forge seaweedfs=$(SEAWEEDFS); }

FFMPEG_WHIP := 9.0.2
ffmpeg-whip: # an FFmpeg that publishes by WHIP, which needs version 8 or later; Debian 12 has 5.1
	@[ -x bin/ffmpeg/bin/ffmpeg ] || ffmpeg -hide_banner -muxers 2>/dev/null | grep -qw whip || { \
	  command -v micromamba >/dev/null 2>&1 || { \
	    echo "FFmpeg with WHIP is missing: install micromamba (https://mamba.readthedocs.io), or put FFmpeg $(FFMPEG_WHIP) on the PATH"; exit 1; }; \
	  echo "FFmpeg with WHIP is missing: installing conda-forge's package into bin/ffmpeg"; \
	  micromamba create -q -y -p $(CURDIR)/bin/ffmpeg --override-channels -c conda-forge ffmpeg=$(FFMPEG_WHIP); }

MEDIAMTX := 1.17.1
mediamtx: # a WHEP player and an RTMP server; Debian has no package
	@command -v mediamtx >/dev/null 2>&1 || [ -x bin/mediamtx/bin/mediamtx ] || { \
	  command -v micromamba >/dev/null 2>&1 || { \
	    echo "mediamtx is missing: install micromamba (https://mamba.readthedocs.io), or put mediamtx $(MEDIAMTX) on the PATH"; exit 1; }; \
	  echo "mediamtx is missing: installing conda-forge's package into bin/mediamtx"; \
	  micromamba create -q -y -p $(CURDIR)/bin/mediamtx --override-channels -c conda-forge mediamtx=$(MEDIAMTX); }

iproute2: # network namespaces for partition tests
	@command -v ip >/dev/null 2>&1 || $(call install,iproute2)

nftables: # NAT and firewalls between network namespaces
	@[ -x /usr/sbin/nft ] || command -v nft >/dev/null 2>&1 || $(call install,nftables)

install = { echo "$(1) is missing: installing Debian's package"; \
	{ apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends $(1); } \
	|| { echo "$(1) could not be installed: install it manually (apt-get install $(1))"; exit 1; }; }

include config/deploy/package.mk

clean: ## remove build outputs
	rm -rf bin .ci/lint/node_modules e2e/browser/livekit/node_modules e2e/browser/axe/node_modules e2e/browser/calendar/node_modules e2e/agents/worker/node_modules e2e/hosts/provider/node_modules
