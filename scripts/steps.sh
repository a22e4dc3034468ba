#!/usr/bin/env bash
# Runs targets of the Makefile in turn, also after one has failed: scripts/steps.sh TARGET…
#
# An argument such as "idle:check,lint" starts these targets in the background, with the lowest priority. They use the time in
# which the later targets wait. The argument "wait" waits until they have ended, and prints their output. At the end, the script
# prints the slowest packages, and each target's wall time, CPU time and result.
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'for pid in $(jobs -p); do kill -- "-$pid" 2>/dev/null || true; done; cat "$work/idle.log" || true; rm -rf "$work"' EXIT
: >"$work/idle.log"

run() { # run NICENESS TARGET
	local result=ok TIMEFORMAT='%0R %0U %0S'
	echo "== $2"
	{ time nice -n "$1" "${MAKE:-make}" --no-print-directory "$2" 2>&3 3>&-; } 3>&2 2>"$work/$2.time" || result=FAIL
	echo "$2 $result $1 $(tail -n 1 "$work/$2.time")" >>"$work/results"
}

background=''
for step in "$@" wait; do
	if [[ $step == wait ]]; then
		for pid in $background; do wait "$pid"; done
		background=''
		cat "$work/idle.log"
		: >"$work/idle.log"
	elif [[ $step == idle:* ]]; then
		set -m # a process group of its own, which the trap can stop
		for target in $(tr , ' ' <<<"${step#idle:}"); do run 19 "$target"; done </dev/null >>"$work/idle.log" 2>&1 &
		background+=" $!"
		set +m
	else
		(run 0 "$step") # a subshell, so that its time lacks that of a background job that ends meanwhile
	fi
done

scripts/slowest.sh
awk -v wall=$SECONDS '
	function minutes(seconds) { return sprintf("%d:%02d", seconds / 60, seconds % 60) }
	function row(step, wall, cpu, result) { printf "%-12s %7s %7s  %s\n", step, wall, cpu, result }
	BEGIN { row("step", "wall", "CPU", "result") }
	{ row($1, minutes($4), minutes($5 + $6), $2 ($3 ? ", in the background" : "")); cpu += $5 + $6; failed += $2 != "ok" }
	END { row("all", minutes(wall), minutes(cpu), failed ? "FAIL" : "ok"); exit failed > 0 }' "$work/results"
