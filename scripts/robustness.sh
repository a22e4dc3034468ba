#!/usr/bin/env bash
# Runs a test of test/e2e/robustness: scripts/robustness.sh TEST DURATION [SEED]
#
# Reports, and after a violation also logs, counters and failed histories, are saved below bin/robustness.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/install-test-deps.sh
make --no-print-directory build
mkdir -p bin/robustness
export ROBUSTNESS_DURATION=$2 ROBUSTNESS_SEED=${3:-$RANDOM$RANDOM} LK_TEST_PROGRAM=$PWD/bin/lockkeeper
exec "${GO:-go}" test ./test/e2e/robustness -run "^$1\$" -v -count=1 -timeout 0 -artifacts -outputdir "$PWD/bin/robustness"
