#!/usr/bin/env bash
# Installs the client's tools and builds it: setup.sh [DIR…]. It also installs the packages of each DIR, a directory of
# this repository whose program uses the client. It skips what is current, and several may run at once.
set -euo pipefail
client=$(cd "$(dirname "$0")" && pwd)

if command -v flock >/dev/null; then
	exec 9<"$client/setup.sh"
	flock 9
fi

# unless_current STAMP INPUTS COMMAND… runs COMMAND, unless its last run, which STAMP records, had the same INPUTS.
unless_current() {
	local stamp=$1 inputs=$2
	shift 2
	if [ "$(cat "$stamp" 2>/dev/null)" != "$inputs" ]; then
		rm -f "$stamp"
		"$@" >&2
		echo "$inputs" >"$stamp"
	fi
}

install() (
	cd "$1"
	unless_current node_modules/.installed "$(cksum package.json package-lock.json)" \
		npm ci --include=dev --ignore-scripts --prefer-offline --no-audit --no-fund
)

install "$client"
for dir in "$@"; do
	install "$dir"
done
cd "$client"
[ -e dist/index.js ] || rm -f node_modules/.built
unless_current node_modules/.built "$(cksum tsconfig.json src/*)" node_modules/.bin/tsc
