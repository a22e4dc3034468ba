#!/usr/bin/env bash
# Searches longer for bugs than "make test-all" does: scripts/soak.sh [FACTOR]
#
# It runs all fuzz targets with guidance, the property tests and the simulation with many more cases, and the fault
# tests several times. FACTOR multiplies these counts. Each run has a new seed, unless SEED is set.
set -euo pipefail
cd "$(dirname "$0")/.."
factor=${1:-1}
seed=${SEED:-$((RANDOM * 32768 + RANDOM + 1))}
export RAPID_SEED=$seed ROBUSTNESS_SEED=$seed HOLDS_SEED=$seed LK_TEST_FLIP_SEED=$seed
echo "== seed: $seed"

echo "== fuzzing: $((20 * factor)) s for each target"
scripts/fuzz.sh --guided "$((20 * factor))s"

echo "== property tests: $((2000 * factor)) cases each"
mapfile -t packages < <(grep -rl --include='*_test.go' '"pgregory.net/rapid"' . | grep -v '^\./\(test/bench\|deploy\)/' | xargs -n 1 dirname | sort -u)
for package in "${packages[@]}"; do
	tests=$(grep -l '"pgregory.net/rapid"' "$package"/*_test.go | xargs grep -hoE '^func Test[A-Za-z0-9_]+' | sed 's/^func //' | paste -sd '|')
	go test -timeout 2h -run "^($tests)\$" "$package" -rapid.checks="$((2000 * factor))"
done
go test -run '^TestViewHasTheHashOfEtcd$' ./internal/quorum -hash.seed="$seed"

echo "== simulation: $((3000 * factor)) runs"
go test -timeout 2h -run '^TestNoRaceSimulation$' ./internal/store/replication -sim.seed="$seed" -sim.runs="$((3000 * factor))"
go test -timeout 2h -run '^TestNoRaceSimulation$' ./internal/model/attempt -sim.seed="$seed" -sim.runs="$((2000 * factor))"
go test ./internal/quorum/founding -sim.seed="$seed"

echo "== leader changes and restarts: $((4 * factor)) times"
go test -race -timeout 2h -count "$((4 * factor))" \
	-run '^(TestLinearizable|TestRequestsSurviveLeaderChanges|TestSingleMemberRestartsWithALongLog)$' ./election ./lock ./internal/quorum ./internal/store

echo "== comparison with Apache ZooKeeper: $((200 * factor)) random scripts"
go test -race -timeout 6h ./test/e2e/differential -seed "$seed" -scripts "$((200 * factor))"

echo "== the other suites, with the race detector"
go test -race -p 1 -skip '^Test(Timed|NoRace)' -shuffle="$seed" -timeout 1h ./test/e2e/{compat,holds,manual,robustness,sidecar,zkclients}
go -C test/e2e/fencesql test -race -shuffle="$seed" -timeout 1h ./...

echo "== fault tests against members with the race detector"
scripts/race-members.sh

export LK_TEST_FULL_LOAD=1 # the clients of the following tests do not pause

echo "== fault tests: $((3 * factor)) times"
go test -race -skip '^TestTimed' -shuffle="$seed" -timeout 6h -count "$((3 * factor))" ./test/e2e/faults ./test/e2e/operations
go test -timeout 6h -count "$((3 * factor))" -run '^TestTimedRollingRestart$' ./test/e2e/operations

echo "== notices: steady load for $((10 * factor)) minutes"
LK_TEST_STEADY_LOAD=$((10 * factor))m go test -timeout 6h -run '^(TestTimedSteadyLoadGivesNoNotices|TestSlowDiskGivesANotice)$' ./test/e2e/operations
