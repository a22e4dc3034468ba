#!/usr/bin/env bash
# Builds the container image with buildah into the local storage: scripts/build-image.sh NAME:TAG. The
# variable ARCHES lists the architectures (default: amd64 arm64), and BUILDAH is the command to run buildah.
# It prints each architecture with the id of its image. Builds of the same commit have the same ids.
set -euo pipefail
cd "$(dirname "$0")/.."

image=${1:?usage: scripts/build-image.sh NAME:TAG}
buildah=${BUILDAH:-buildah}
version=${VERSION:-$(scripts/version.sh)}
revision=$(git rev-parse HEAD 2>/dev/null || echo unknown)
# The time stamp of all files in the image. The default is the time of the last commit.
date=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}

context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
for arch in ${ARCHES:-amd64 arm64}; do
	scripts/image-files.sh "$arch" "$version" "$context/$arch/files"
done

$buildah rmi "$image" >/dev/null 2>&1 || true # from an earlier build
$buildah manifest create "$image" >/dev/null
for arch in ${ARCHES:-amd64 arm64}; do
	# The OCI format, because Docker's format contains random names, which would change the image's id.
	$buildah build --quiet --isolation chroot --format oci --no-cache --identity-label=false --platform "linux/$arch" \
		--timestamp "$date" --build-arg "VERSION=$version" --build-arg "REVISION=$revision" \
		--pull-never --build-context "compiled=$context/$arch" \
		--manifest "$image" --file Dockerfile "$context/$arch" | sed "s/^/linux\/$arch /"
done
