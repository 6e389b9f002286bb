# Every target works on a fresh Debian machine that has Go and Node.js. See CONTRIBUTING.md.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
MAKEFLAGS += --no-print-directory

# Further flags of go test, for example TESTFLAGS='-count=1 -run Evict'.
TESTFLAGS ?=
FUZZTIME ?= 5s
# The later ones need the whole node compiled once more, for which make ci has no time.
INVARIANT_PACKAGES ?= engine|exec|local|lua|node|replica|handoff

help: ## list these targets
	@$(LIST) Makefile

build: ## build bin/ringcache
	go build -o bin/ringcache ./cmd/ringcache

.PHONY: demo
demo: build ## a short-link service with three nodes, traffic and a live page (DEMOFLAGS=-h)
	go build -C examples/shortlink -o ../../bin/shortlink-demo ./demo
	@exec bin/shortlink-demo $(DEMOFLAGS)

quick: fmt-check build ## before a commit: build, go vet, lint and the short tests
	go vet ./...
	@PART=first scripts/test.sh quick -short $(TESTFLAGS)

test: ## every package, a share of the simulator and a real cluster, in minutes; needs only Go
	@PART=first scripts/test.sh test $(TESTFLAGS)

test-all: setup ## all tests of all modules; installs the servers, clients and browser that they need
	@MODULES='$(MODULES)' scripts/test.sh test-all $(TESTFLAGS)

test-long: setup ## the same with models, simulations and loads at full size
	@RINGCACHE_LONG=1 MODULES='$(MODULES)' scripts/test.sh test-long -timeout 4h $(TESTFLAGS)

.PHONY: slow-tests
slow-tests: ## choose the tests that test and ci leave out, by their timings in the last test, test-all, ci or check
	go run ./internal/testkit/slowtests

check: fmt-check vet lint lint-workflows lint-js invariants race fuzz setup ## fmt-check, vet, the three lints, invariants, race, fuzz, and the tests that are too slow for ci
	@PART=slowest MODULES='$(MODULES)' scripts/test.sh test-slowest $(TESTFLAGS)

# make test needs nothing of setup, which mostly waits for the network. Static analysis uses the
# processors while tests wait for real clusters. Lint is one of the tests.
ci: fmt-check build ## what a merge must pass: build, test-all without its slowest tests or unlisted skips, vet, the lints, invariants and fuzz
	@$(call beside,setup,STRICT=1 $(MAKE) test)
	@scripts/setup.sh --race
	@$(call beside,vet lint-workflows lint-js invariants INVARIANT_PACKAGES='engine|exec', \
		STRICT=1 PART=rest MODULES='$(MODULES)' scripts/test.sh test-rest $(TESTFLAGS) && $(MAKE) fuzz FUZZTIME=2s)

vet: ## go vet and staticcheck on all modules, with their tests, build tags and other systems
	@scripts/setup.sh --race
	@scripts/analyse.sh $(MODULES)

# The checks allocate, so the tests of allocations are left out.
invariants: ## the engine and its nearest users, built with the engine's checks of itself
	@ONLY='/($(INVARIANT_PACKAGES))$$' scripts/test.sh invariants -short -tags invariant,integration -skip Alloc $(TESTFLAGS)

lint: ## the project's own rules: imports, names, lengths, links
	go test -count=1 ./internal/testkit/lint

.PHONY: lint-workflows lint-js vulncheck
lint-workflows: ## actionlint on GitHub's workflows
	@scripts/lint-workflows.sh

lint-js: ## ESLint on the console's new files (needs Node.js 26)
	@scripts/lint-js.sh

vulncheck: ## govulncheck on all modules; it downloads Go's vulnerability database
	@scripts/vulncheck.sh $(MODULES)

# The root package runs alone. Its examples use a node as soon as it has joined, in real time. The detector
# makes that handover ten times as slow, and with a part of a processor it outlasts what Open and Set wait.
race: ## the short tests with the race detector, and the engine with pointer checks
	@scripts/setup.sh --race
	@ONLY='/ringcache/ringcache$$' scripts/test.sh race-root -short -race $(TESTFLAGS)
	@ONLY='/(engine|arena)$$' scripts/test.sh checkptr -tags heaparena,integration -gcflags=-d=checkptr $(TESTFLAGS) & status=0; \
		SKIP='/ringcache/ringcache$$|/internal/[a-z]+/($(SEQUENTIAL))$$' scripts/test.sh race -short -race $(TESTFLAGS) || status=1; \
		wait $$! && exit $$status

race-all: ## all tests with the race detector
	@scripts/setup.sh --race
	@scripts/test.sh race-all -race -timeout 2h $(TESTFLAGS)

fuzz: ## run every fuzz target for FUZZTIME (5s)
	@scripts/fuzz.sh $(FUZZTIME)

cross: ## build for Windows and macOS into bin/
	GOOS=windows GOARCH=amd64 go build -o bin/windows-amd64/ ./cmd/ringcache
	GOOS=darwin GOARCH=arm64 go build -o bin/darwin-arm64/ ./cmd/ringcache

.PHONY: dist
dist: ## archives, deb, rpm, images and the Helm chart in dist/ (VERSION=1.2.3 PLATFORMS=linux/amd64)
	go run -C deploy ./pack -version '$(VERSION)' -platforms '$(PLATFORMS)'

docs: ## regenerate the reference pages and the tables of results, and copy the number in VERSION into the manual and the chart
	go test -count=1 -run='^TestVersionIsTheSameEverywhere$$' . -update
	go test -count=1 -run='^TestDocsCurrent$$' ./cmd/cli ./cmd/cli/internal/config -update
	go test -count=1 -run='Docs' ./internal/protocol/command ./internal/protocol/replycode -update
	go test -count=1 -run='^TestDocsCurrent$$' ./internal/ops/adminhttp ./internal/testkit/published -update
	go test -C interop -count=1 -run='^TestDocsCurrent$$' ./rivals -update

.PHONY: frameworks
frameworks: ## install real frameworks of six languages, and run them against a node, a proxy and a cluster
	@scripts/frameworks.sh

.PHONY: site site-serve
site: ## build the manual into a searchable site in bin/site (needs Node.js)
	@scripts/site.sh

site-serve: ## the same, and serve it on loopback
	@scripts/site.sh --serve

.PHONY: record-release
record-release: ## record the names, outputs and files of a release for the upgrade tests (COMMIT=HEAD)
	go test -tags integration -count=1 -timeout 30m -run='^TestTheLastReleaseHasLeftAllItsArchives$$' ./internal/testkit/upgrade -record '$(or $(COMMIT),HEAD)'

.PHONY: console
console: ## bundle the console's pages into internal/ops/console/assets
	go run -C internal/ops/console/web -tags bundle ./bundle

fmt: ## format the code
	gofmt -w $(GOFILES)

fmt-check: ## fail if a file is not formatted
	@bad=$$(gofmt -l $(GOFILES)); [ -z "$$bad" ] || { echo "gofmt: run make fmt; not formatted: $$bad" >&2; exit 1; }

setup: ## install the programs that the tests need (apt-get, as root)
	@scripts/setup.sh

experiments: ## list the benchmarks, drills and simulations
	@$(LIST) scripts/experiments.mk

include scripts/experiments.mk

.PHONY: help build quick test test-all test-long check ci vet lint invariants race race-all fuzz cross docs fmt fmt-check setup experiments

LIST = awk -F':.*\#\# ' '/^[a-z-]+:.*\#\# / {printf "  %-15s %s\n", $$1, $$2}'
# $(call beside,TARGETS,COMMAND) makes the targets at a low priority while the command runs. It shows their output if they fail.
beside = log=bin/beside-$(firstword $1).log; nice $(MAKE) -k $1 >$$log 2>&1 & status=0; $2 || status=1; \
	wait $$! || { cat $$log; status=1; }; exit $$status
FIND = find . -not -path './.*' -not -path '*/testdata/*' -not -path '*/node_modules/*' -name
GOFILES = $$($(FIND) '*.go')
MODULES = $(sort $(patsubst %/go.mod,%,$(shell $(FIND) go.mod)))
# These packages and their tests start no goroutines, so the race detector skips them.
SEQUENTIAL = acl|checker|command|glob|invariant|lint|reconcile|resp|ring|textfile

# An old Go only reports a syntax error in go.mod.
ifneq ($(filter-out help experiments setup,$(MAKECMDGOALS)),)
GO_NEEDED := $(shell awk '$$1 == "go" {print $$2}' go.mod)
GO_FOUND := $(shell go version 2>/dev/null | sed -E 's/^[^0-9]*([0-9.]+).*/\1/')
ifneq ($(shell printf '%s\n' $(GO_NEEDED) $(or $(GO_FOUND),0) | sort -V | head -1),$(GO_NEEDED))
$(error ring-cache needs Go $(GO_NEEDED) or later, found $(or $(GO_FOUND),none). Get it from https://go.dev/dl/)
endif
endif
