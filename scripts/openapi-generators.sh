#!/usr/bin/env bash
# Prints a directory with openapi-generator-cli, oapi-codegen, openapi-python-client, and a python that can run a generated
# client. The first call installs them in bin/generators, with Maven, Go and pip.
set -euo pipefail
repo=$(cd "$(dirname "$0")/.." && pwd -P)
env=$repo/bin/generators
generator=org.openapitools:openapi-generator-cli:7.27.0
codegen=github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.8.2
requirements=$repo/test/e2e/generated/testdata/requirements.txt

mkdir -p "$repo/bin"
exec 9>"$env.lock"
flock 9 # "make stress" runs several copies of a test

wanted=$(echo "$repo $generator $codegen" && cat "$requirements")
if [ "$wanted" != "$(cat "$env/installed" 2>/dev/null)" ]; then
	"${PYTHON:-python3}" -m venv --clear "$env" >&2
	cd "$env"
	bin/python -m pip install --quiet --disable-pip-version-check --no-compile --requirement "$requirements" >&2
	GOBIN=$env/bin go install "$codegen" >&2
	mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy \
		-Dartifact="$generator" -Dmdep.stripVersion -DoutputDirectory="$env/bin" >&2
	cat >bin/openapi-generator-cli <<-'END'
		#!/bin/sh
		exec java -jar "$0.jar" "$@"
	END
	chmod +x bin/openapi-generator-cli
	echo "$wanted" >installed
fi
echo "$env/bin"
