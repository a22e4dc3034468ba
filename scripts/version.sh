#!/usr/bin/env bash
# Prints the version of this source tree, such as v1.2.3.
set -euo pipefail
sed -n 's/^const Number = "\(.*\)"$/\1/p' "$(dirname "$0")/../internal/system/version/version.go"
