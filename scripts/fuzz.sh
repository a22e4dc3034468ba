#!/usr/bin/env bash
# Runs all fuzz targets of the module: scripts/fuzz.sh [--guided] [INPUTSx | TIME]
#
# By default each target runs for a second or two. For that, the tests are built as for "go test", without
# coverage instrumentation: most packages link all of etcd, which would have to be compiled again. That run has
# a fixed seed and one worker, so it tries the same inputs each time. Runs with an argument are random. Use
# --guided for longer runs. It adds the instrumentation, which guides the fuzzer to new code. An input that
# fails is written to testdata/fuzz, and every "go test" runs it again.
#
# TIME is a number with s, m or h. Until it has passed, a target runs again and again with a number of inputs,
# because Go's fuzzer may fail without a cause when its own time limit ends during an input (golang/go#75804).
# Minimizing an input is limited to 100 tries: Go's default of a minute would leave slow targets no time for new
# inputs.
set -euo pipefail
cd "$(dirname "$0")/.."

guide=()
if [ "${1:-}" = --guided ]; then
	guide=(-fuzz .)
	shift
fi
count='' seconds=0 workers=2
case ${1:-} in
'') workers=1 && export GODEBUG=fuzzseed=1 ;;
*x) count=${1%x} ;;
*s) seconds=${1%s} ;;
*m) seconds=$((60 * ${1%m})) ;;
*h) seconds=$((3600 * ${1%h})) ;;
*) echo "fuzz.sh: give a number of inputs, such as 20000x, or a time, such as 1m; got $1" >&2 && exit 2 ;;
esac

# inputs TARGET: prints the default number of inputs. Targets that open a connection get fewer.
inputs() {
	case $1 in
	zkapi/FuzzConnection) echo 300 ;;
	zkapi/jute/*) echo 50000 ;;
	*) echo 2000 ;;
	esac
}

built=$(mktemp -d)
trap 'rm -rf "$built"' EXIT
corpus=$(go env GOCACHE)/fuzz
go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}} {{.ImportPath}}{{end}}' ./... | while read -r dir path; do
	[ -n "$dir" ] || continue
	targets=$({ grep -hoE '^func Fuzz[A-Za-z0-9_]+' "$dir"/*_test.go || true; } | sed 's/^func //' | sort -u)
	[ -n "$targets" ] || continue
	GOGC=300 go test -c -vet=off -ldflags='-s -w' "${guide[@]}" -o "$built/test" "$dir"
	for target in $targets; do
		name=${dir#"$PWD"/}/$target
		echo "fuzz $name"
		n=${count:-$(inputs "$name")}
		end=$((SECONDS + seconds))
		while true; do
			begun=$SECONDS
			(cd "$dir" && "$built/test" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "${n}x" \
				-test.fuzzminimizetime 100x -test.fuzzcachedir "$corpus/$path" -test.parallel "$workers" -test.paniconexit0 </dev/null)
			[ "$SECONDS" -lt "$end" ] || break
			[ $((SECONDS - begun)) -gt 2 ] || n=$((2 * n)) # starting the fuzzer takes a moment
		done
	done
done
