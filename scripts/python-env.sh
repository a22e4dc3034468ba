#!/usr/bin/env bash
# Prints the path of a Python interpreter that imports the client in clients/python, and has the tools and
# libraries of clients/python/requirements-dev.txt. The first call creates its virtual environment in bin/python.
set -euo pipefail
repo=$(cd "$(dirname "$0")/.." && pwd -P)
env=$repo/bin/python
requirements=$repo/clients/python/requirements-dev.txt

mkdir -p "$repo/bin"
exec 9>"$env.lock"
flock 9 # tests of several packages call this script at once

wanted=$(echo "$repo" && cat "$requirements")
if [ "$wanted" != "$(cat "$env/installed" 2>/dev/null)" ]; then
	"${PYTHON:-python3}" -c 'import sys; sys.exit(sys.version_info < (3, 11) and "Python 3.11 or later is needed; set PYTHON to its path")'
	"${PYTHON:-python3}" -m venv --clear "$env" >&2
	"$env/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --requirement "$requirements" >&2
	echo "$repo/clients/python/src" >"$("$env/bin/python" -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/lockkeeper.pth"
	echo "$wanted" >"$env/installed"
fi
echo "$env/bin/python"
