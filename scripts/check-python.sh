#!/usr/bin/env bash
# Runs ruff on the Python client, its tests, examples and benchmark, then mypy on its source, then its tests.
set -euo pipefail
cd "$(dirname "$0")/.."

python=$(scripts/python-env.sh)
ruff=(--no-cache --config clients/python/pyproject.toml clients/python examples/apscheduler examples/languages/lock.py test/bench/testdata/*.py)
ruff+=(test/e2e/operations/testdata test/e2e/churn/testdata)
"$python" -m ruff check "${ruff[@]}"
"$python" -m ruff format --diff "${ruff[@]}"
cd clients/python
"$python" -m mypy
"$python" -m pytest --quiet
