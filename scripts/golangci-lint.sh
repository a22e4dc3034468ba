#!/usr/bin/env bash
# Runs golangci-lint with the given arguments. "make test-deps" installs this version. If PATH has none, Go builds it,
# which takes minutes at the first time.
set -euo pipefail
version=2.12.2

if command -v golangci-lint >/dev/null; then
	exec golangci-lint "$@"
fi
exec "${GO:-go}" run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$version "$@"
