#!/usr/bin/env bash
# Fails if a Go file is not formatted, and shows the changes that gofumpt would make.
set -euo pipefail
cd "$(dirname "$0")/.."

mapfile -t files < <(git ls-files --cached --others --exclude-standard -- '*.go')
existing=()
for file in "${files[@]}"; do
	[ -e "$file" ] && existing+=("$file") # git also lists deleted files
done
if ! scripts/golangci-lint.sh fmt --enable gofumpt --diff "${existing[@]}"; then
	echo 'not formatted; run: scripts/golangci-lint.sh fmt --enable gofumpt FILE' >&2
	exit 1
fi
