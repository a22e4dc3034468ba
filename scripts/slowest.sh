#!/usr/bin/env bash
# Prints the ten slowest packages since "make test" was last started.
set -euo pipefail
results=$(dirname "$0")/../bin/test-results.txt
[ -s "$results" ] || exit 0
echo "slowest packages, in seconds:"
awk '$1 == "ok" || $1 == "FAIL" { if ($3 ~ /^[0-9.]+s$/) printf "%8.1f  %s\n", $3, $2 }' "$results" | sort -rn | sed -n 1,10p
