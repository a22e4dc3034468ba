#!/usr/bin/env bash
# Runs "go test" with the given arguments, and appends the output to a file for scripts/slowest.sh. It does not
# run vet, because "make check" does. GOGC makes compiling and linking faster; the tests run without it.
set -euo pipefail
results=$(cd "$(dirname "$0")/.." && pwd)/bin/test-results.txt
mkdir -p "${results%/*}"
GOGC=300 "${GO:-go}" test -vet=off -exec "env -u GOGC" "$@" | tee -a "$results"
