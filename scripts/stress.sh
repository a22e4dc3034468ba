#!/usr/bin/env bash
# Repeats Go tests to find unreliable ones: scripts/stress.sh STRESS…, where STRESS is the command to run
# golang.org/x/tools/cmd/stress. "make stress" calls it, and describes its variables.
#
# It prints a line for each package. The output of each failed run stays in a file below bin/stress.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C
stress=("$@")
base=$(git rev-parse --verify --quiet "${SINCE:-HEAD}^{commit}") || { echo "stress.sh: SINCE=$SINCE is not a commit" >&2 && exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
logs=bin/stress/$(date +%Y%m%d-%H%M%S)

# candidates prints the test files in PACKAGES that may have a test to repeat.
candidates() {
	local package patterns=()
	for package in ${PACKAGES:-./...}; do
		patterns+=(":(glob)${package/.../**}/*_test.go")
	done
	git ls-files --others --exclude-standard -- "${patterns[@]}"
	if [ -n "$TESTS" ]; then
		git ls-files -- "${patterns[@]}"
	else
		git diff --name-only --diff-filter=d "$base" -- "${patterns[@]}"
	fi
}

# functions reads Go source, and prints a line for each test function: its name, and then its text.
functions() {
	awk '
		/^(package|func|type|var|const|\/\/) / { name = "" }
		/^func Test.*\(.*\*testing\.T\)/ { name = $2; sub(/\(.*/, "", name) }
		name != "" { text[name] = text[name] $0 }
		END { for (name in text) print name, text[name] }
	' | sort
}

# selected DIRECTORY prints the names of the package's tests to repeat.
selected() {
	local file
	: >"$work/unchanged"
	if [ -n "$SINCE" ]; then
		{ git grep -h '' "$base" -- ":(glob)$1/*_test.go" || true; } | functions >"$work/unchanged"
	fi
	for file in "${files[@]}"; do
		[ "${file%/*}" != "$1" ] || cat "$file"
	done | functions | comm -23 - "$work/unchanged" | cut -d ' ' -f 1 | grep -E -e "$TESTS" || true
}

# copies DIRECTORY prints how many processes run the package's tests at once. The tests of the separate modules use
# containers, browsers or servers that need the whole machine.
copies() {
	local module
	for module in $MODULES; do
		if [[ $1/ == "$module"/* ]]; then echo 1 && return; fi
	done
	if [[ " $SUITES " == *" ./$1 "* ]]; then echo "$CORES"; else echo "$PARALLEL"; fi
}

# repeat DIRECTORY COPIES PROCESSORS NAMES runs the tests RUNS times. NAMES has one name on each line.
repeat() {
	local prefix=$PWD/$logs/$1/processors-$3-
	[ -n "$4" ] || return 0
	(cd "$1" && "${stress[@]}" -p "$2" -count "$RUNS" -timeout 21m -o "$prefix" env GOMAXPROCS="$3" "$work/package.test" \
		-test.run "^(${4//$'\n'/|})\$" -test.shuffle on -test.parallel 4 -test.timeout 20m) >>"$logs/$1/stress.txt" 2>&1
}

# check DIRECTORY NAMES builds the package's tests and repeats them. A timed test has the machine to itself.
check() {
	local timed others status=0
	timed=$(grep '^TestTimed' <<<"$2")
	others=$(grep -v '^TestTimed' <<<"$2")
	rm -f "$work/package.test"
	"${GO:-go}" -C "$1" test -c -vet=off -o "$work/package.test" >"$logs/$1/stress.txt" 2>&1 || return 1
	repeat "$1" "$(copies "$1")" 1 "$others" || status=1
	repeat "$1" "$(copies "$1")" "$((CORES > 4 ? CORES : 4))" "$others" || status=1
	repeat "$1" 1 "$CORES" "$timed" || status=1
	return $status
}

mapfile -t files < <(candidates)
failed=0 total=0
for dir in $(printf '%s\n' "${files[@]%/*}" | sort -u); do
	names=$(selected "$dir")
	[ -n "$names" ] || continue
	count=$(wc -l <<<"$names") total=$((total + count)) SECONDS=0
	mkdir -p "$logs/$dir"
	if check "$dir" "$names"; then
		printf 'ok    %-36s %3d tests %5ds\n' "./$dir" "$count" $SECONDS
		rm "$logs/$dir/stress.txt"
	else
		printf 'FAIL  %-36s %3d tests %5ds  %s\n' "./$dir" "$count" $SECONDS "$logs/$dir"
		grep -shoE '^(--- FAIL: [^ ]+|panic: .*)' "$logs/$dir"/processors-* | sort | uniq -c || tail "$logs/$dir/stress.txt"
		failed=1
	fi
done
[ $total -eq 0 ] || find "$logs" -type d -empty -delete
[ $total -gt 0 ] || echo "no tests to repeat; select some with SINCE=COMMIT or TESTS=REGEXP"
exit $failed
