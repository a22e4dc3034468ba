# Run "make" to list the targets.

SHELL       := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# Each step uses the whole machine. Beside another one, its tests would miss their time-outs.
.NOTPARALLEL:

GO      ?= go
VERSION ?= $(shell scripts/version.sh)
LDFLAGS := -s -w -X main.version=$(VERSION)

# There are only two kinds of builds: release builds, and builds with the race detector, which needs cgo. With the same
# flags, all directories and targets share the build cache. The flags leave out two slow parts that no build uses: gin's codec
# for MessagePack, and the information for debuggers.
BUILD_FLAGS    := $(shell cat scripts/go-flags.txt)
export GOFLAGS := $(filter-out $(BUILD_FLAGS),$(shell $(GO) env GOFLAGS)) $(BUILD_FLAGS)
build check lint fuzz stress pods: export CGO_ENABLED := 0

# Compilers and linkers are faster if they collect less garbage. See also scripts/go-test.sh.
build race-build check lint: export GOGC := 400

# The versions of the tools. They run from the caches of Go and npm, and are not in go.mod.
NFPM     := $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.0
STRESS   := $(GO) run golang.org/x/tools/cmd/stress@v0.54.0
TSC      := npx --yes --prefer-offline --package typescript@5.9.3 tsc
GOLANGCI := '$(CURDIR)/scripts/golangci-lint.sh'

# How long each fuzz target runs, as a number of inputs (20000x) or a time (1m). Empty: a second or two.
FUZZTIME ?=

# How many packages are tested at once. Their tests mostly wait, so one more than there are cores, and two more in
# "make test". A suite starts several processes for each test, and needs a core for itself.
CORES    ?= $(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
PARALLEL ?= $(shell echo $$(($(CORES) + $(if $(filter test,$@),2,1))))

# These linters check all code. Those of .golangci.yml check the code that is newer than the commit.
LINT_ALL   := govet,staticcheck,unused
LINT_SINCE := 39761f52

# A factor for the counts and durations of "make soak".
SOAK ?= 1

# The main module's packages. Suites run real processes, and need Java, root or the repository's history, except for
# their tests that QUICK names. The others need only Go, except for their tests named TestSystem….
ALL    = $(patsubst github.com/lockkeeper/lockkeeper%,.%,$(shell $(GO) list ./...))
SUITES = $(filter ./test/e2e/%,$(ALL))
UNITS  = $(SLOW_UNITS) $(filter-out $(SLOW_UNITS) $(SUITES),$(ALL))

# These start first, so that none of them runs alone at the end.
SLOW_UNITS := ./internal/quorum ./cmd/lockkeeper ./internal/store ./sidecar ./server ./httpapi/stream ./internal/model/znode

# The race detector cannot find anything in these packages, which have no goroutines.
SEQUENTIAL := ./httpapi/wire ./internal/model/attempt ./zkapi/zkimport/zkdata ./internal/quorum/founding ./internal/store/record ./internal/store/replication ./internal/model/znode ./internal/model/watch
RACE_UNITS  = $(filter-out $(SEQUENTIAL),$(UNITS)) $(call having,TestSystem,$(SEQUENTIAL))

# These suites use the Go SDK most, and have the race detector. The others have it in "make soak".
RACE_SUITES := ./test/e2e/conformance ./test/e2e/holds

# The runs of the simulations that take rules out. "make test" has the runs with all rules.
RULES_TAKEN_OUT := ^TestNoRaceRulesTakenOut

ifeq ($(GATE),1)
include .ci/left-out.mk
endif

# $(call skip,PATTERNS) returns the flag that leaves out these tests, and in the gate also LEFT_OUT_TESTS.
skip = -skip '$(subst $() ,|,$(strip $(1) $(LEFT_OUT_TESTS)))'

# $(call having,PREFIX,PACKAGES) returns the packages that have a test with this prefix. Linking the others takes time.
having = $(patsubst %/,%,$(sort $(dir $(shell grep -lE '^func $(1)' $(wildcard $(2:%=%/*_test.go))))))

# All tests run the binary of "make build".
GO_TEST := LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' '$(CURDIR)/scripts/go-test.sh'

# Separate modules. Users of Lockkeeper do not need their requirements.
MODULES := test/e2e/fencesql test/bench deploy/image/roots deploy/test examples test/e2e/console

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## build the static binary bin/lockkeeper
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/lockkeeper ./cmd/lockkeeper

.PHONY: run
run: build ## start a member on loopback, and show how to take the first lock
	@bin/lockkeeper serve | { read -r ready || exit 1; url=$${ready#* http=}; url=$${url%% *}; printf '%s\n' "$$ready" '' \
		"The web console is at $$url/. Ctrl-C stops the member. Take a lock in a second terminal:" '' \
		"curl -X POST '$$url/v1/locks/orders/42/acquire?ttl=1m'" ''; }

.PHONY: image
image: ## build the container image for amd64 and arm64 with buildah (reproducible)
	VERSION='$(VERSION)' scripts/build-image.sh lockkeeper:$(VERSION)
	buildah tag lockkeeper:$(VERSION) lockkeeper:latest

.PHONY: dist
dist: ## build tarballs and Debian packages in bin/dist (reproducible)
	VERSION='$(VERSION)' scripts/dist.sh $(NFPM)

# The suites' checks of layers, lists and generated pages. Some read the sources through "go list", which the cache of
# test results does not notice, so they run with -count=1.
QUICK := Test(Quick|Generated)

.PHONY: quick test
quick: build ## run the suites' checks of layers, lists and generated pages; "make test" begins with them
	@rm -f bin/test-results.txt
	LK_TEST_ONLY_GO=1 $(GO_TEST) -count=1 -p $(CORES) -run '^$(QUICK)' $(call having,$(QUICK),$(SUITES))
test: quick ## run the tests that need only Go
	LK_TEST_ONLY_GO=1 $(GO_TEST) -p $(PARALLEL) -parallel 8 $(call skip,^TestSystem ^TestTimed $(RULES_TAKEN_OUT)) $(UNITS)

# Work without time limits runs beside the steps that leave a core free, but not beside "alone". That step needs the released
# versions, which "no-race" compiles. The linters compile the packages of "modules".
STEPS := test test-deps
STEPS += idle:no-race,race-build python typescript java readme portable fuzz wait alone
STEPS += idle:check,lint faults suites modules wait race race-suites

.PHONY: gate test-all
gate: ## run the tests and checks of CI; installs missing programs (Debian, root)
	@GATE=1 scripts/steps.sh $(STEPS)
test-all: ## run those, and the tests in .ci/left-out.mk
	@GATE= scripts/steps.sh $(STEPS) portable-all

.PHONY: test-deps
test-deps: ## install missing test programs (Debian only)
	@scripts/install-test-deps.sh

.PHONY: check
check: ## check formatting and the console's types, run vet and staticcheck
	@scripts/check-format.sh
	@scripts/check-console.sh $(TSC)
	failed=0; for module in . $(MODULES); do (cd $$module && $(GOLANGCI) run --enable-only $(LINT_ALL) ./...) || failed=1; done; exit $$failed
	$(GOLANGCI) run --build-tags $(PORTABLE_TAGS) --enable-only $(LINT_ALL) ./internal/system/supervise
	$(GOLANGCI) run --build-tags $(FIXTURES_TAGS) --enable-only $(LINT_ALL) ./test/e2e/compat
	cd deploy/test && $(GOLANGCI) run --build-tags $(PODS_TAGS) --enable-only $(LINT_ALL) .

.PHONY: lint
lint: ## run further linters on the new code of all modules
	failed=0; for module in . $(MODULES); do (cd $$module && $(GOLANGCI) run --new-from-rev $(LINT_SINCE) ./...) || failed=1; done; exit $$failed
	$(GOLANGCI) run --build-tags $(PORTABLE_TAGS) --new-from-rev $(LINT_SINCE) ./internal/system/supervise
	cd deploy/test && $(GOLANGCI) run --build-tags $(PODS_TAGS) --new-from-rev $(LINT_SINCE) .

.PHONY: no-race
no-race: build # the tests that only compute, and that "make test" leaves out; this also compiles the last release
	$(GO_TEST) -p $(CORES) -run '$(RULES_TAKEN_OUT)' $(call having,$(RULES_TAKEN_OUT:^%=%),$(UNITS))
	$(GO_TEST) -p $(CORES) -run '^TestNoRace' $(call skip) $(call having,TestNoRace,$(SUITES))

.PHONY: alone
alone: build # the tests that assert durations, one package at a time
	$(GO_TEST) -p 1 -parallel 4 -run '^TestTimed' $(call skip) $(call having,TestTimed,$(ALL))

.PHONY: race race-build
race: build # the packages of "make test" with the race detector, and their tests that need other programs
	$(GO_TEST) -race -p $(PARALLEL) -parallel 4 $(call skip,^TestNoRace ^TestTimed) $(RACE_UNITS)
race-build: # compile the packages of "race" and "race-suites"
	@CGO_ENABLED=1 $(GO) list -race -export -deps -test $(RACE_UNITS) $(RACE_SUITES) >/dev/null

.PHONY: race-suites faults suites
race-suites: build # the suites that need the race detector
	$(GO_TEST) -race -p $(CORES) -parallel 4 $(call skip,^TestNoRace ^TestTimed) $(RACE_SUITES)
faults: build # the suite that loads all cores by itself
	$(GO_TEST) -parallel 4 $(call skip,^TestNoRace ^TestTimed) ./test/e2e/faults
suites: build # the other suites
	$(GO_TEST) -p $(CORES) -parallel 4 $(call skip,^TestNoRace ^TestTimed) $(filter-out $(RACE_SUITES) ./test/e2e/faults,$(SUITES))

.PHONY: modules
modules: build # the tests of the separate modules
	failed=0; for module in $(filter-out $(LEFT_OUT_MODULES),$(MODULES)); do \
		(cd $$module && $(GO_TEST) -p $(PARALLEL) $(call skip) ./...) || failed=1; \
	done; exit $$failed

# "make stress" repeats all tests of the test files that differ from HEAD. SINCE, a commit, selects the test functions that
# differ from that commit instead. TESTS, a regular expression, selects tests by name, also unchanged ones. PACKAGES
# limits the search ("./lock ./internal/..."). Each test runs RUNS times with one processor, and RUNS times with several.
SINCE    ?=
TESTS    ?=
PACKAGES ?=
RUNS     ?= 10

.PHONY: stress
stress: build ## repeat the tests of changed files under load, or those that SINCE, TESTS and PACKAGES select
	@SINCE='$(SINCE)' TESTS='$(value TESTS)' PACKAGES='$(PACKAGES)' RUNS='$(RUNS)' CORES='$(CORES)' PARALLEL='$(PARALLEL)' \
		SUITES='$(SUITES)' MODULES='$(MODULES)' LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' scripts/stress.sh $(STRESS)

.PHONY: python
python: build ## check and test the Python client: ruff, mypy and pytest
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' scripts/check-python.sh

.PHONY: typescript
typescript: build ## check the TypeScript client's types, run ESLint, and test the client
	clients/typescript/setup.sh
	cd clients/typescript && npm run --silent lint && npm test

.PHONY: java
java: build ## compile the Java library with all warnings as errors, run PMD, and test the library
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' mvn --batch-mode --no-transfer-progress -f clients/java -Pcheck verify

.PHONY: fuzz
fuzz: ## run each fuzz target for a second or two, or for FUZZTIME
	@scripts/fuzz.sh $(FUZZTIME)

.PHONY: soak
soak: ## fuzz, test properties and inject faults for one to two hours, or SOAK times that
	scripts/soak.sh $(SOAK)

# How long "make robustness" and "make holds" run, and the seed of their random choices. Empty: a random one.
DURATION ?= 30m
SEED     ?=

.PHONY: robustness robustness-rules
robustness: ## run clients and random faults for DURATION (30m), or repeat them with SEED
	scripts/robustness.sh TestRobustness $(DURATION) $(SEED)
robustness-rules: # show that "robustness" finds errors: take out safety rules, one at a time, each for at most DURATION
	scripts/robustness.sh TestMissingRulesAreFound $(DURATION) $(SEED)

# The rows that "make failover" or "make pods" runs, as a pattern for "go test -run", such as frozen/leader. Empty: all.
ROWS ?=

.PHONY: failover
failover: test-deps build ## fail one machine of three in each way, with all clients and deployments, or only ROWS; logs are in bin/failover
	@rm -rf bin/failover && mkdir bin/failover
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' FAILOVER_ALL=1 CGO_ENABLED=0 $(GO) test ./test/e2e/failover \
		-run '^TestTimedFailover$$/$(value ROWS)' -v -count=1 -timeout 0 -artifacts -outputdir '$(CURDIR)/bin/failover'

# A tag keeps TestPods out of all other targets.
PODS_TAGS := nomsgpack,pods

.PHONY: pods
pods: build ## test the pods that we ship under a real kubelet (Debian, root, cgroup v1), or only ROWS; logs are in bin/pods
	@scripts/install-test-deps.sh pods
	@scripts/one-node-kubernetes.sh
	@rm -rf bin/pods && mkdir -p bin/pods/{images,log}
	scripts/pod-images.sh bin/pods/images
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' $(GO) -C deploy/test test -tags $(PODS_TAGS) -run '^TestPods$$/$(value ROWS)' \
		-v -count=1 -timeout 1h -exec '../../scripts/one-node-kubernetes.sh ../../bin/pods/images ../../bin/pods/log'

# A tag keeps TestSaveFixtures out of all other targets.
FIXTURES_TAGS := nomsgpack,fixtures

.PHONY: fixtures
fixtures: build # save the data that the release RELEASE writes, for the tests; COMMIT is its commit, unless it is the last one
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' $(GO) test -tags $(FIXTURES_TAGS) -run '^TestSaveFixtures$$' -count=1 -timeout 30m \
		./test/e2e/compat -args -release='$(RELEASE)' $(if $(COMMIT),-commit='$(COMMIT)')

.PHONY: holds holds-kills holds-rules
holds: build ## compare a program's holds with the cluster's, in random sequences for DURATION (30m), or with SEED
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' HOLDS_DURATION=$(DURATION) HOLDS_SEED=$(or $(SEED),$$RANDOM$$RANDOM) \
		CGO_ENABLED=0 $(GO) test ./test/e2e/holds -run '^TestProgramAndClusterAgree$$' -v -count=1 -timeout 0
holds-kills: build # check that a sidecar keeps no lock of a caller that has left, while the leader is killed KILLS (50) times
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' HOLDS_KILLS=$(or $(KILLS),50) \
		CGO_ENABLED=0 $(GO) test ./test/e2e/holds -run '^TestCallersThatLeaveKeepNoLock$$' -v -count=1 -timeout 0
holds-rules: # show that "holds" finds errors: take out the rules that keep both sides in agreement, one at a time
	HOLDS_RULES=1 CGO_ENABLED=0 $(GO) test ./test/e2e/holds -run '^TestQuickReplacementsFitTheSources$$' -v -count=1 -timeout 0

.PHONY: many-jobs
many-jobs: build # check that JOBS (100000) stored jobs cost an idle member nothing, and are forgotten although the leader dies
	LK_TEST_PROGRAM='$(CURDIR)/bin/lockkeeper' LK_TEST_JOBS=$(or $(JOBS),100000) \
		CGO_ENABLED=0 $(GO) test ./test/e2e/operations -run '^TestManyJobsLeaveNothing$$' -v -count=1 -timeout 0

.PHONY: docs
docs: build ## rewrite the generated pages and tables of the manual (Linux)
	LK_UPDATE_DOCS=1 $(GO_TEST) -count=1 -run '^TestGenerated' ./cmd/lockkeeper ./httpapi ./test/e2e/manual
	$(GO_TEST) -count=1 -run '^Test(Statements|Recipes)' ./zkapi -update

.PHONY: readme
readme: ## run the commands and programs in README.md and docs/tour.md
	@scripts/check-readme.sh

# The portable guard is that of macOS. A tag selects it on Linux, and only internal/system/supervise has files for it.
PORTABLE_TAGS := nomsgpack,portableguard
PORTABLE_TEST := LK_TEST_PROGRAM='$(CURDIR)/bin/portable/lockkeeper' scripts/go-test.sh
portable portable-all: export GOFLAGS := $(GOFLAGS) -tags=$(PORTABLE_TAGS)
portable portable-all: export CGO_ENABLED := 0

# The tests of test/e2e/faults that apply to it, and their cases that do not: see docs/reference/run-under-a-lock-reference.md#macos.
PORTABLE_FAULTS := LockCommand|ForcedReleaseEndsTheCommand|OnceWhoseGuard|TheTerminal|AsUnderFlock
LINUX_FAULTS    := Flock/(Ctrl-Z|Ctrl-C_spares|ignored_signals|.*pid_namespace)|Flock/.*/pid_namespace

.PHONY: portable portable-all
portable: ## test the commands, the README and the tour with the guard of macOS
	scripts/go-test.sh -parallel 8 -skip '^TestTimed' ./internal/system/supervise
	scripts/go-test.sh -parallel 8 -run '^TestScript$$/^(guards|lock|once|elect|barrier|background)$$' ./cmd/lockkeeper
	@scripts/check-readme.sh portable
portable-all: # its other tests, and the linters for macOS
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/portable/lockkeeper ./cmd/lockkeeper
	$(PORTABLE_TEST) -p 1 -parallel 4 ./internal/system/supervise ./cmd/lockkeeper/internal/runner
	$(PORTABLE_TEST) -parallel 8 -run '^TestScript$$/^(once.+|mainonly|maxhold|readwrite|semaphores)$$' ./cmd/lockkeeper
	$(PORTABLE_TEST) -parallel 4 -run '$(PORTABLE_FAULTS)' -skip '$(LINUX_FAULTS)' ./test/e2e/faults
	GOOS=darwin GOARCH=arm64 $(GOLANGCI) run --enable $(LINT_ALL) --new-from-rev $(LINT_SINCE) ./internal/system/supervise

.PHONY: vuln
vuln: ## check the linked code for known vulnerabilities (needs the internet)
	@scripts/vuln.sh

.PHONY: bench
bench: ## run the benchmarks, with etcd, Redis and ZooKeeper for comparison
	@if [ -f test/bench/go.mod ]; then cd test/bench && $(GO) run .; else echo "test/bench/go.mod is missing"; exit 1; fi

.PHONY: console-deps
console-deps: ## fetch the JavaScript libraries of the web console again
	@scripts/console-deps.sh

.PHONY: cover
cover: ## measure test coverage; details are in bin/cover.html
	@mkdir -p bin
	$(GO) test -p $(PARALLEL) -coverpkg=./... -coverprofile=bin/cover.out -skip '^TestTimed' ./...
	$(GO) tool cover -func=bin/cover.out | tail -n 1
	$(GO) tool cover -html=bin/cover.out -o bin/cover.html

.PHONY: clean
clean: ## remove bin
	rm -rf bin
