#!/usr/bin/env bash
# Runs the commands and programs of README.md and docs/tour.md as a reader would, in a temporary directory. If the
# machine allows it, they also run in their own network namespace, where the default ports are free.
#
# The blocks run in order and must succeed. A block's fence says how it runs:
#
#   sh                   to its end
#   sh background        until the text says "press Ctrl-C", or to the end; the script waits until its members or sidecars are ready
#   sh holder            in the background, until a later block kills it; the script waits until it prints
#   sh waiter            in the background; it must wait until the next block has run, and then print a higher token
#   console              each line that begins with "$ " is a command, and a line after it is its shortened JSON response
#   go                   as a program that prints its token; scripts/readme has the code around the fragment
#
# With the argument "portable", it runs only the sh and console blocks, with the guard of macOS. "make portable" sets GOFLAGS for that.
set -euo pipefail
repo=$(cd "$(dirname "$0")/.." && pwd)
guard=${1:-linux}

if [ -z "${LK_README_PREPARED:-}" ]; then
	export LK_README_PREPARED=1
	if unshare --net true 2>/dev/null && command -v ip >/dev/null; then
		exec unshare --net "$0" "$guard" # needs root
	fi
	echo "check-readme: running without a network namespace; the ports in README.md must be free" >&2
fi
if [ "$(ip -o link show up 2>/dev/null | grep -c LOOPBACK || true)" = 0 ]; then
	ip link set lo up 2>/dev/null || true
fi

work=$(mktemp -d)
mkdir -p "$work"/{checkout,tmp}
cd "$work"/checkout
ln -s "$repo"/* "$repo"/{.ci,.git} .
rm -f bin lockkeeper-data # "make run" creates the first anew, and would use the second
rm ./*.md docs            # the binary embeds these, and Go embeds no links
cp -r "$repo"/*.md "$repo"/docs .
export TMPDIR=$work/tmp
. "$repo"/scripts/isolate-home.sh "$work"/home
: >"$work"/members.log
set -m # each background command gets a process group, so that stop_all also stops the children of make

stop_all() {
	local pid
	for pid in $(jobs -p); do
		kill -TERM -- "-$pid" 2>/dev/null || true
	done
	wait 2>/dev/null || true
}
trap 'stop_all; rm -rf "$work"' EXIT

fail() {
	echo "check-readme: $1" >&2
	tail -n 30 "$work"/*.log >&2
	exit 1
}

curl() { command curl --silent --show-error --fail --max-time 60 "$@"; }
if [ "$guard" = portable ]; then
	make() { command make BUILD_FLAGS="$GOFLAGS" "$@"; }
fi

# await WHAT COMMAND… repeats the command until it succeeds. "make run" may have to compile everything.
await() {
	local end=$((SECONDS + 1200))
	until "${@:2}"; do
		[ $SECONDS -lt $end ] && [ -n "$(jobs -r)" ] || fail "waited in vain for $1"
		sleep 0.1
	done
}

members=0
members_are_ready() { [ "$(grep -cE '^lockkeeper (sidecar )?ready' "$work"/members.log)" -ge $members ]; }
waiter_waits() { bin/lockkeeper inspect report --json | jq -e '.waiters | length == 1' >/dev/null; }
token_of() { grep -soP 'token \K[0-9]+' "$work/$1.log"; }

# run_go TEXT runs main.go.in, with the text in place of the line that says FRAGMENT.
run_go() {
	sed -e '/FRAGMENT/{r /dev/stdin' -e 'd}' "$repo"/scripts/readme/main.go.in <<<"$1" >"$work"/main.go
	CGO_ENABLED=0 go run "$work"/main.go
}

# run_transcript TEXT runs the commands of a console block. Each response must have the fields and values that the block
# shows. Only a session and a token may differ, and the real ones replace the shown ones in the rest of the block.
run_transcript() {
	local rest=$1 line shown field shown_value real_value response=$work/response.log
	while [ -n "$rest" ]; do
		line=${rest%%$'\n'*} rest=${rest#*$'\n'}
		if [[ $line == '$ '* ]]; then
			eval "${line#'$ '}" >"$response" || fail "this command has failed: $line"
			[[ ! -s $response || $rest == '{'* ]] || fail "the block shows no response to: $line"
			continue
		fi
		shown=${line/,…/}
		jq -en --argjson shown "$shown" -f "$repo"/scripts/readme/matches.jq "$response" >/dev/null ||
			fail "the real response does not match $line"
		for field in session token; do
			shown_value=$(jq -r ".$field // empty" <<<"$shown") real_value=$(jq -r ".$field" "$response")
			[ -z "$shown_value" ] || rest=${rest//"$shown_value"/"$real_value"}
		done
	done
}

waiter=''
run_block() { # run_block FENCE TEXT
	printf '%s' "$2" | sed "s/^/  $1: /"
	case $1 in
	sh)
		eval "$2"
		echo
		[ -z "$waiter" ] || check_takeover
		;;
	'sh background')
		case $2 in
		*'&'*) eval "$2" >>"$work"/members.log 2>&1 ;;
		*) eval "$2" >>"$work"/members.log 2>&1 & ;;
		esac
		members=$((members + $(grep -c -e 'lockkeeper serve' -e 'lockkeeper sidecar' -e '^make run' <<<"$2")))
		await 'the members' members_are_ready
		;;
	'sh holder')
		eval "$2" >"$work"/holder.log 2>&1
		await 'the holder' token_of holder
		[ "$guard" = linux ] || grep -q 'for development only' "$work"/holder.log || fail 'the holder does not have the portable guard'
		;;
	'sh waiter')
		waiter=$(eval "$2" >"$work"/waiter.log 2>&1 & echo $!) # as in another terminal: $! remains the holder
		await 'the waiter' waiter_waits
		;;
	console) run_transcript "$2" ;;
	go) run_go "$2" | grep 'is ours, with token [0-9]' ;;
	*) fail "unknown kind of block: $1" ;;
	esac
}

check_takeover() {
	await 'the takeover' token_of waiter
	[ "$(token_of waiter)" -gt "$(token_of holder)" ] || fail "the waiter's token is not higher"
	waiter=''
}

files=$(ls -A)
fence='' blocks=0
while IFS= read -r line <&3; do
	if [ -z "$fence" ]; then
		case $line in
		*'press Ctrl-C'*) stop_all ;;
		'```'?*) fence=${line#'```'} block='' ;;
		esac
	elif [ "$line" = '```' ]; then
		if [[ $guard == linux || $fence == sh* || $fence == console ]]; then
			run_block "$fence" "$block"
			blocks=$((blocks + 1))
		fi
		fence=''
	else
		block+=$line$'\n'
	fi
done 3< <(cat "$repo"/README.md "$repo"/docs/tour.md)

[ $blocks -gt 0 ] || fail 'README.md has no commands to run'
stray=$(ls -A | grep -vxF -e "$files" -e bin || true; ls -A "$TMPDIR")
[ -z "$stray" ] || fail "the commands have left files behind: $stray"
echo "check-readme: $blocks blocks ran"
