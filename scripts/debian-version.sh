#!/usr/bin/env bash
# Prints the version of the Debian package: scripts/debian-version.sh VERSION EPOCH. VERSION is a version such as
# v1.2.3 or the output of "git describe --tags --always --dirty", and EPOCH is the time of the commit in Unix seconds.
set -euo pipefail

version=${1#v}
if [[ $version =~ ^[0-9]+\.[0-9]+ ]]; then
	# Debian sorts 1.2.3~rc1 before 1.2.3, and 1.2.3-rc1 after it.
	sed -E 's/-(alpha|beta|pre|rc)/~\1/' <<<"$version"
else
	# Without a tag, the version must sort before all releases, and after the builds of earlier days.
	echo "0~git$(date -u -d "@$2" +%Y%m%d).${version//-/+}"
fi
