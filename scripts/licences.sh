#!/usr/bin/env bash
# Prints the licences and notices of everything that the binary contains: Go, the linked modules and the web
# console's libraries. With --image, it adds the module of the root CAs. It fails if one of them has no licence.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C

modules() { # modules DIRECTORY PACKAGE: prints the name and the directory of each module that the package needs
	CGO_ENABLED=0 GOOS=linux go -C "$1" list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}' "$2"
}

echo "Lockkeeper contains the following works of others."
{
	echo "Go $(go env GOROOT)"
	echo "web-console $PWD/httpapi/console/vendor"
	modules . ./cmd/lockkeeper
	[ "${1:-}" != --image ] || modules deploy/image/roots .
} | sort -u | while read -r name dir; do
	files=$(find "$dir/" -maxdepth 1 -type f \( -iname '*licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) ! -name '*.go' | sort)
	[ -n "$files" ] || { echo "licences.sh: $name has no licence file in $dir" >&2 && exit 1; }
	while read -r file; do
		printf '\n======== %s: %s\n\n' "$name" "${file##*/}"
		cat "$file"
	done <<<"$files"
done
