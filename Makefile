# What a person needs: run, test. What a developer needs: the rest.
# Every target works on a fresh Debian machine with Go and make; what a target
# needs besides, it installs, and says so.

GO      ?= go
BIN     := bin/dragoman
# A cache of its own: one that is shared remembers the paths of other checkouts, and
# takes what is excluded there for mistakes here.
LINT    := GOLANGCI_LINT_CACHE=$(CURDIR)/bin/lint $(GO) tool -modfile=.ci/lint/go.mod golangci-lint
FUZZ    ?= 10s
LIVEKIT := bin/livekit-server
LIVEKIT_JS := e2e/browser/livekit/node_modules/livekit-client/dist/livekit-client.umd.js
BENCH   ?= --rounds 3
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
# Without the paths of this checkout, so that another one need not build everything anew.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath
# Packages by what they need of the machine; CONTRIBUTING.md says which run side by side.
WAITING := ./e2e/livekit ./cluster/livekit ./media ./cmd/serve ./cluster/relay ./cluster/livekit/livekittest
COMMANDS := ./cmd/dragoman ./cmd/bench
TEST    := -vet=all -timeout=45m
# The race detector would see little of what runs in browsers and in processes of their own.
PLAIN   := -count=1 $(TEST)
# Translated C, and arithmetic on memory of its own: the race detector would only slow it down.
UNWATCHED := modernc.org/sqlite/lib modernc.org/libc crypto/ecdh crypto/internal/fips140/edwards25519/... \
  crypto/internal/fips140/bigmod golang.org/x/crypto/argon2 regexp/...
RACE    := -race $(foreach p,$(UNWATCHED),-gcflags=$(p)=-race=false) -count=1 $(TEST)
# Or else each process of a test waits for a second at its end, and takes a tenth longer.
export GORACE := atexit_sleep_ms=0 no_huge_pages_for_shadow=0 $(GORACE)

.PHONY: run cluster build test test-fast test-flaky test-shaken bench net profile lint fmt fuzz demo chromium firefox npm postgresql iproute2 nginx haproxy clean help

help: ## say what there is
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  %-10s %s\n", $$1, $$2}'

run: build ## start one node on loopback; prints what to open
	$(BIN) serve --dev

cluster: build ## start three nodes of a cluster on loopback; prints what to open
	@config/deploy/cluster.sh $(BIN)

build: ## build bin/dragoman
	@mkdir -p bin
	$(GO) build -trimpath -ldflags "-X main.version=$(VERSION)" -o $(BIN) ./cmd/dragoman

# Tests with large meetings come first and begin at different times; then they wait, and "++"
# takes what they leave.
test: bin/suite chromium firefox postgresql iproute2 nginx haproxy $(LIVEKIT) $(LIVEKIT_JS) ## everything that must hold, with the race detector, real browsers, PostgreSQL and LiveKit
	$(GO) test -C .ci/suite .
	@GOGC=300 bin/suite -events bin/tests.json -- \
	     $(RACE) -run='^TestNothingIsLeft$$' ./e2e then $(RACE) -p=1 $(COMMANDS) \
	   + $(PLAIN) ./e2e/cluster then $(RACE) -run='^TestLoss$$' ./e2e \
	   + $(RACE) ./e2e/proxies \
	  ++ $(RACE) -p=2 ./... \
	  -- $(RACE) -p=2 $(WAITING) \
	  -- $(RACE) -skip='^(TestNothingIsLeft|TestLoss)$$' ./e2e \
	  -- $(PLAIN) ./e2e/browser

test-fast: bin/suite postgresql iproute2 ## the inner loop: without the race detector, browsers and LiveKit, and only what has changed
	bin/suite -without "./e2e/browser ./e2e/cluster ./e2e/proxies ./e2e/livekit ./cluster/livekit ./cluster/livekit/livekittest ./cmd/bench" -- $(TEST) ./...

PKG   ?= ./e2e ./media $(COMMANDS)
TIMES ?= 10
test-flaky: bin/suite postgresql iproute2 $(LIVEKIT) ## run PKG="./media ./e2e" TIMES times, on a machine that is busy with something else
	bin/suite -times $(TIMES) -busy 1 -- $(RACE) -p=1 $(PKG)

test-shaken: bin/suite postgresql iproute2 $(LIVEKIT) ## run PKG TIMES times, with goroutines that overtake each other at random
	bin/suite -shake bin/shake -- $(TEST) -count=$(TIMES) -cpu=1 -p=2 $(PKG)

bin/suite: $(wildcard .ci/suite/*)
	@mkdir -p bin
	$(GO) build -C .ci/suite -o $(CURDIR)/$@ .

bench: build $(LIVEKIT) ## measure forwarding beside a LiveKit server, and the parts by themselves (BENCH="--duration 3s" is short)
	$(GO) test -run '^$$' -bench . -benchmem ./bridge/... ./media/... ./cluster/livekit
	$(BIN) bench --livekit $(LIVEKIT) $(BENCH)

ROUNDS ?= 3
net: chromium $(LIVEKIT) $(LIVEKIT_JS) ## measure sound and picture on poor networks in Chromium, beside a LiveKit server (five minutes for each of ROUNDS)
	$(GO) test -run '^$$' -bench PoorNetworks -benchtime $(ROUNDS)x -timeout 0 ./e2e/browser

profile: build ## show where forwarding spends its time, as a flame graph in the browser
	$(BIN) bench --scenario "1 publisher to 200" --profile bin/cpu.prof
	$(GO) tool pprof -http 127.0.0.1:0 $(BIN) bin/cpu.prof

$(LIVEKIT): e2e/livekitd/go.mod
	@echo "building a LiveKit server, which takes some minutes the first time"
	$(GO) build -C e2e/livekitd -o $(CURDIR)/$@ github.com/livekit/livekit-server/cmd/server

# By the lock file, so that what comes is what was looked at.
$(LIVEKIT_JS): e2e/browser/livekit/package-lock.json | npm
	npm ci --prefix e2e/browser/livekit --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

lint: ## hold the bar of CONTRIBUTING.md
	$(LINT) run ./...
	$(GO) -C .ci/suite vet .

fmt: ## format
	$(LINT) fmt ./...

fuzz: ## fuzz every decoder for FUZZ each (default 10s)
	@for p in $$($(GO) list ./...); do \
	  for f in $$($(GO) test -list '^Fuzz' $$p | grep '^Fuzz'); do \
	    echo "== $$p $$f"; \
	    $(GO) test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZ) $$p || exit 1; \
	  done; \
	done

demo: build ## play a scripted mixed meeting and print who heard whom
	$(BIN) demo

chromium: # its shell costs a third less; where that is not to be had, the browser does
	@command -v chromium-headless-shell >/dev/null 2>&1 || ( $(call install,chromium-headless-shell) ) || command -v chromium

firefox:
	@command -v firefox-esr >/dev/null 2>&1 || command -v firefox >/dev/null 2>&1 || $(call install,firefox-esr)

npm:
	@command -v npm >/dev/null 2>&1 || $(call install,npm)

postgresql: # the server's programs are not on PATH in Debian
	@ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || command -v initdb >/dev/null 2>&1 || $(call install,postgresql)

nginx: # Debian has it where only root looks
	@[ -x /usr/sbin/nginx ] || command -v nginx >/dev/null 2>&1 || $(call install,nginx)

haproxy:
	@[ -x /usr/sbin/haproxy ] || command -v haproxy >/dev/null 2>&1 || $(call install,haproxy)

iproute2: # networks of their own for nodes that lose sight of each other
	@command -v ip >/dev/null 2>&1 || $(call install,iproute2)

install = { echo "$(1) is missing: installing Debian's package"; \
	{ apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends $(1); } \
	|| { echo "$(1) could not be installed: install it by hand (apt-get install $(1))"; exit 1; }; }

include config/deploy/package.mk

clean: ## remove what was built
	rm -rf bin e2e/browser/livekit/node_modules
