#!/usr/bin/env bash
# Runs the suites "faults" and "operations" against members that have the race detector, and fails if a member reports a
# race. Further arguments go to "go test". The members are several times slower, so one test runs at a time.
# The race detector needs cgo, with which a member keeps its timer slack.
set -euo pipefail
cd "$(dirname "$0")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
CGO_ENABLED=1 go build -race -o "$work/lockkeeper" ./cmd/lockkeeper

# A member writes its reports to a file of its own at once, so that SIGKILL loses none.
failed=0
LK_TEST_MEMBER=$work/lockkeeper GORACE="log_path=$work/race atexit_sleep_ms=0" CGO_ENABLED=0 \
	go test -count 1 -p 1 -parallel 1 -skip '^TestTimed|^TestOnlyMembersRaiseTheirTimerSlack$' -timeout 3h ./test/e2e/faults ./test/e2e/operations "$@" || failed=1
if compgen -G "$work/race.*" >/dev/null; then
	cat "$work"/race.*
	echo "race-members: members have reported races" >&2
	failed=1
fi
exit $failed
