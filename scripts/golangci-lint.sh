#!/usr/bin/env bash
# Runs golangci-lint with the given arguments. "make test-deps" installs this version. Without that copy, Go builds it,
# which takes minutes the first time.
set -euo pipefail
version=2.12.2
installed=/opt/golangci-lint-$version/bin/golangci-lint

if [ -x $installed ]; then
	exec $installed "$@"
fi
exec "${GO:-go}" run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$version "$@"
