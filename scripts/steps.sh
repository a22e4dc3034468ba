#!/usr/bin/env bash
# Runs targets of the Makefile in turn, also after one has failed: scripts/steps.sh TARGET…
#
# At the end, it prints the slowest packages, and each target's result, wall time and CPU time.
set -euo pipefail
cd "$(dirname "$0")/.."
times=$(mktemp)
trap 'rm -f "$times"' EXIT

failed=0 TIMEFORMAT='%0R %0U %0S'
for step; do
	echo "== $step"
	result=ok
	{ time "${MAKE:-make}" --no-print-directory "$step" 2>&3 3>&- || result=FAIL failed=1; } 3>&2 2>>"$times"
	echo "$step $result" >>"$times"
done

scripts/slowest.sh
paste - - <"$times" | awk '
	function minutes(seconds) { return sprintf("%d:%02d", seconds / 60, seconds % 60) }
	function row(step, wall, cpu, result) { printf "%-12s %7s %7s  %s\n", step, wall, cpu, result }
	BEGIN { row("step", "wall", "CPU", "result") }
	{ row($4, minutes($1), minutes($2 + $3), $5); wall += $1; cpu += $2 + $3 }
	END { row("all", minutes(wall), minutes(cpu), "") }'
exit $failed
