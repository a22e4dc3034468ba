#!/usr/bin/env bash
# Runs the commands of README.md as a reader would, in a temporary directory. If the machine allows it, they
# also run in their own network namespace, where the default ports are free.
#
# Blocks fenced as "sh" run in order and must succeed. Blocks fenced as "sh background" continue to run: this
# script waits until their members are ready, and stops them where the text says "press Ctrl-C", or at the
# end. Blocks fenced as "go FILE" are written to that file. Other blocks are ignored.
set -euo pipefail
repo=$(cd "$(dirname "$0")/.." && pwd)

if [ -z "${LK_README_INSIDE:-}" ]; then
	export LK_README_INSIDE=yes
	if unshare --net true 2>/dev/null && command -v ip >/dev/null; then
		exec unshare --net "$0" # needs root
	fi
	echo "check-readme: running without a network namespace; the ports in README.md must be free" >&2
fi
if [ "$(ip -o link show up 2>/dev/null | grep -c LOOPBACK || true)" = 0 ]; then
	ip link set lo up 2>/dev/null || true
fi
unset LK_README_INSIDE

work=$(mktemp -d)
ln -s "$repo"/* "$repo"/.git "$work"/
# The commands create these files anew.
rm -f "$work"/bin "$work"/lockkeeper-data* "$work"/hold.json "$work"/example
cd "$work"
: >background.log
set -m # each background command gets a process group, so that stop_all also stops the child of "go run"

stop_all() {
	local pid
	for pid in $(jobs -p); do
		kill -TERM -- "-$pid" 2>/dev/null || true
	done
	wait 2>/dev/null || true
}
trap 'stop_all; rm -rf "$work"' EXIT

curl() { command curl --silent --show-error --fail-with-body --max-time 30 "$@"; }

started=0
await_members() { # await_members TEXT: waits until all members that TEXT starts have printed that they are ready
	local tries=0
	started=$((started + $(grep -c -e 'lockkeeper serve' -e '^make run' <<<"$1" || true)))
	until [ "$(grep -c '^lockkeeper ready' background.log || true)" -ge "$started" ]; do
		tries=$((tries + 1))
		if [ "$tries" -ge 6000 ] || [ -z "$(jobs -r)" ]; then # "make run" may have to compile everything
			echo "check-readme: not all members got ready" >&2
			cat background.log >&2
			return 1
		fi
		sleep 0.1
	done
}

blocks=0 kind='' block='' path=''
while IFS= read -r line <&3; do
	case $kind in
	'')
		case $line in
		*'press Ctrl-C'*) stop_all ;;
		'```sh background') kind=background block='' ;;
		'```sh') kind=foreground block='' ;;
		'```go '*) kind=program path=${line#*' '} block='' ;;
		'```'?*) kind=other ;;
		esac
		continue
		;;
	esac
	if [ "$line" != '```' ]; then
		block+=$line$'\n'
		continue
	fi
	case $kind in
	foreground)
		printf '%s' "$block" | sed 's/^/  $ /'
		eval "$block"
		echo
		blocks=$((blocks + 1))
		;;
	background)
		printf '%s' "$block" | sed 's/^/  & /'
		case $block in
		*'&'*) eval "$block" >>background.log 2>&1 ;;
		*) eval "$block" >>background.log 2>&1 & ;;
		esac
		await_members "$block"
		blocks=$((blocks + 1))
		;;
	program)
		mkdir -p "$(dirname "$path")"
		printf '%s' "$block" >"$path"
		echo "  + $path"
		;;
	esac
	kind=''
done 3<"$repo"/README.md
# The README's keepalive and release have succeeded, so this line gives a held lock.
printed=$(grep '^curl ' background.log) && grep -qF -- "$printed | tee hold.json" "$repo"/README.md ||
	{ echo "check-readme: the README's first lock differs from the line that 'make run' prints: $printed" >&2; exit 1; }
[ "$blocks" -gt 0 ] || { echo "check-readme: README.md has no commands to run" >&2; exit 1; }
echo "check-readme: $blocks blocks ran"
