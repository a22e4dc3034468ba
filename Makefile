# Run "make" to list the targets.

SHELL       := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

GO      ?= go
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -s -w -X main.version=$(VERSION)

# There are only two kinds of builds: release builds, and builds with the race detector, which needs cgo. With
# -trimpath, all directories and targets share the build cache.
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath
build check plain fuzz: export CGO_ENABLED := 0

# Compilers and linkers are faster if they collect less garbage. See also scripts/go-test.sh.
build check: export GOGC := 200

# The versions of the tools. They run from the caches of Go and npm, and are not in go.mod.
GOFUMPT     := $(GO) run mvdan.cc/gofumpt@v0.12.0
STATICCHECK := $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOLANGCI    := $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
NFPM        := $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.0
TSC         := npx --yes --prefer-offline --package typescript@5.9.3 tsc

# How long each fuzz target runs, as a number of inputs (20000x) or a time (1m). Empty: a second or two.
FUZZTIME ?=

# How many packages are tested concurrently. It may exceed the number of cores, because most tests wait for
# time-outs.
PARALLEL ?= 4

# The packages with the slowest tests, slowest first. They start first, so that none of them runs alone at the
# end.
LONGEST := internal/e2e/faults internal/e2e/zkclients cmd/lockkeeper httpapi internal/e2e/operations zkapi/differential \
           internal/e2e/compat quorum store lock streamapi lease internal/e2e/robustness internal/e2e/sidecar

# How long "make soak" takes, roughly in hours.
SOAK ?= 1

# The lockkeeper binary that the tests run. Empty: each package builds its own.
PROGRAM ?=
BUILT   := $(CURDIR)/bin/lockkeeper
export LK_TEST_PROGRAM := $(PROGRAM)

# Separate modules. Users of Lockkeeper do not need their requirements.
MODULES := internal/e2e/fencesql bench deploy/test examples httpapi/console/test

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## build the static binary bin/lockkeeper
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/lockkeeper ./cmd/lockkeeper

.PHONY: run
run: build ## start a member on loopback, and show how to take the first lock
	@bin/lockkeeper serve | { read -r ready; url=$${ready#* http=}; url=$${url%% *}; printf '%s\n' "$$ready" '' \
		"The web console is at $$url/. Ctrl-C stops the member. Take a lock in a second terminal:" '' \
		"curl -X POST '$$url/v1/locks/orders/42/acquire?ttl=1m'" ''; }

.PHONY: image
image: ## build the container image for amd64 and arm64 with buildah (reproducible)
	VERSION='$(VERSION)' scripts/build-image.sh lockkeeper:$(VERSION)
	buildah tag lockkeeper:$(VERSION) lockkeeper:latest

.PHONY: dist
dist: ## build tarballs and Debian packages in bin/dist (reproducible)
	VERSION='$(VERSION)' scripts/dist.sh $(NFPM)

.PHONY: test
test: test-deps build ## run everything that must pass before a push; installs missing test programs first
	@rm -f bin/test-results.txt
	@$(MAKE) --no-print-directory PROGRAM=$(BUILT) measured
	@$(MAKE) --no-print-directory -j3 PROGRAM=$(BUILT) race modules-beside background
	@scripts/slowest.sh

# These steps run beside "race". Only those without time-outs get a low priority: they use the CPU
# while the other tests wait.
.PHONY: background modules-beside
background:
	@MAKEFLAGS= nice -n 10 $(MAKE) --no-print-directory -j3 --output-sync=target plain check fuzz
modules-beside:
	@MAKEFLAGS= $(MAKE) --no-print-directory PROGRAM=$(PROGRAM) modules readme

.PHONY: test-deps
test-deps: ## install missing test programs (Debian only)
	@scripts/install-test-deps.sh

.PHONY: check
check: ## check formatting and the console's types, run vet and staticcheck
	@scripts/check-format.sh $(GOFUMPT)
	@scripts/check-console.sh $(TSC)
	$(GO) vet ./...
	$(STATICCHECK) ./...
	for module in $(MODULES); do (cd $$module && $(GO) vet ./... && $(STATICCHECK) ./...); done

.PHONY: unit
unit: build ## run all tests, without checks, README and fuzzing
	@rm -f bin/test-results.txt
	@$(MAKE) --no-print-directory PROGRAM=$(BUILT) measured race plain modules
	@scripts/slowest.sh

.PHONY: race
race: # all packages in random order, with the race detector
	scripts/go-test.sh -race -shuffle=on -p $(PARALLEL) -parallel 4 -timeout 20m -skip '^Test(NoRace|Timed)' $(LONGEST:%=./%) ./...

.PHONY: plain
plain: # tests with a single goroutine, without the race detector, which would only slow them down
	scripts/go-test.sh -shuffle=on -timeout 20m -run '^TestNoRace' ./...

.PHONY: measured
measured: # tests that measure times, one package after the other and without the race detector
	scripts/go-test.sh -shuffle=on -p 1 -parallel 4 -timeout 20m -run '^TestTimed' ./...

.PHONY: modules
modules: # tests of the separate modules
	cd internal/e2e/fencesql && $(CURDIR)/scripts/go-test.sh -race -shuffle=on -timeout 20m ./...
	cd bench && CGO_ENABLED=0 $(CURDIR)/scripts/go-test.sh -shuffle=on -timeout 20m ./...
	cd deploy/test && CGO_ENABLED=0 $(CURDIR)/scripts/go-test.sh -shuffle=on -timeout 20m ./...
	cd examples && CGO_ENABLED=0 $(CURDIR)/scripts/go-test.sh -shuffle=on -p $(PARALLEL) -timeout 20m ./...
	cd httpapi/console/test && CGO_ENABLED=0 $(CURDIR)/scripts/go-test.sh -shuffle=on -timeout 20m ./...

.PHONY: fuzz
fuzz: ## run each fuzz target for a second or two, or for FUZZTIME
	@scripts/fuzz.sh $(FUZZTIME)

.PHONY: soak
soak: ## fuzz, test properties and inject faults for about an hour, or SOAK times that
	scripts/soak.sh $(SOAK)

# How long "make robustness" injects faults, and the seed that chooses them. Empty: a random one.
DURATION ?= 30m
SEED     ?=

.PHONY: robustness robustness-rules
robustness: ## run clients and random faults for DURATION (30m), or repeat them with SEED
	scripts/robustness.sh TestRobustness $(DURATION) $(SEED)
robustness-rules: # show that "robustness" finds errors: take out three safety rules, each for at most DURATION
	scripts/robustness.sh TestMissingRulesAreFound $(DURATION) $(SEED)

.PHONY: readme
readme: ## run the commands in README.md
	@scripts/check-readme.sh

.PHONY: lint
lint: check ## run "check" and golangci-lint
	$(GOLANGCI) run ./...

.PHONY: vuln
vuln: ## check the linked code for known vulnerabilities (needs the internet)
	@scripts/vuln.sh

.PHONY: bench
bench: ## run the benchmarks, with etcd, Redis and ZooKeeper for comparison
	@if [ -f bench/go.mod ]; then cd bench && $(GO) run .; else echo "bench/go.mod is missing"; exit 1; fi

.PHONY: console-deps
console-deps: ## fetch the JavaScript libraries of the web console again
	@scripts/console-deps.sh

.PHONY: cover
cover: ## measure test coverage; details are in bin/cover.html
	@mkdir -p bin
	$(GO) test -p $(PARALLEL) -coverpkg=./... -coverprofile=bin/cover.out ./...
	$(GO) tool cover -func=bin/cover.out | tail -n 1
	$(GO) tool cover -html=bin/cover.out -o bin/cover.html

.PHONY: clean
clean: ## remove bin
	rm -rf bin
