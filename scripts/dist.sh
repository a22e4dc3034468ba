#!/usr/bin/env bash
# Builds a tarball and a Debian package for each architecture: [VERSION=v1.2.3] scripts/dist.sh NFPM…, where
# NFPM is the command to run nfpm. The variable ARCHES lists the architectures (default: amd64 arm64).
# MACOS_ARCHES lists those that get a tarball for macOS (default: arm64; empty: none).
# DIST is the target directory (default: bin/dist). Builds of the same commit are identical.
set -euo pipefail
cd "$(dirname "$0")/.."

version=${VERSION:-$(scripts/version.sh)}
dist=${DIST:-bin/dist}
epoch=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$dist"

build() { # build OS ARCH FILE
	CGO_ENABLED=0 GOOS=$1 GOARCH=$2 GOFLAGS=$(<scripts/go-flags.txt) go build -buildvcs=false \
		-ldflags "-s -w -buildid= -X main.version=$version" -o "$3" ./cmd/lockkeeper
}

# The binary for this machine generates the completions and man pages.
host=$(go env GOHOSTARCH)
build linux "$host" "$work/lockkeeper"
mkdir "$work/completion"
"$work/lockkeeper" completion bash >"$work/completion/lockkeeper.bash"
"$work/lockkeeper" completion zsh >"$work/completion/_lockkeeper"
"$work/lockkeeper" completion fish >"$work/completion/lockkeeper.fish"
"$work/lockkeeper" man "$work/man"

# The manual. A link to a file that only the source tree has becomes plain text. So does a link to a section of the
# source tree's README, because the packages have their own.
mkdir "$work/doc"
cp -r deploy/package/README.md CHANGELOG.md SECURITY.md docs "$work/doc"
scripts/licences.sh >"$work/doc/third-party-licences.txt"
README=$(realpath "$work/doc/README.md") find "$work/doc" -name '*.md' -execdir perl -MCwd=realpath -pi -e '
	s/\[([^][]*)\]\((?![a-z]+:)([^)#]+)(#[^)]*)?\)/!-e $2 || $3 && realpath($2) eq $ENV{README} ? $1 : $&/ge' {} +
chmod -R go=rX,u+rw "$work/doc"

tarball() { # tarball OS ARCH [FILE…]: fills the directory $stage, also with these files, and packs it
	stage=$work/lockkeeper_${version}_$1_$2
	mkdir -p "$stage/monitoring"
	if [ "$1/$2" = "linux/$host" ]; then cp "$work/lockkeeper" "$stage"; else build "$1" "$2" "$stage/lockkeeper"; fi
	cp -r "$work/completion" "$work/man" "$work"/doc/* "${@:3}" "$stage"
	cp deploy/monitoring/{alerts.yaml,dashboard.json} "$stage/monitoring"
	tar --sort=name --owner=0 --group=0 --numeric-owner --mode=go=rX,u+rw --mtime="@$epoch" -C "$work" -cf - "$(basename "$stage")" |
		gzip -n >"$dist/$(basename "$stage").tar.gz"
}

debian=$(scripts/debian-version.sh "$version" "$epoch")
for arch in ${ARCHES:-amd64 arm64}; do
	tarball linux "$arch" deploy/systemd deploy/package/lockkeeper.yaml
	STAGE=$stage DOC=$work/doc ARCH=$arch VERSION=$debian DATE=$(date -u -d "@$epoch" +%Y-%m-%dT%H:%M:%SZ) SOURCE_DATE_EPOCH=$epoch \
		"$@" package --config deploy/package/nfpm.yaml --packager deb --target "$dist/lockkeeper_${version}_$arch.deb" >/dev/null
done
for arch in ${MACOS_ARCHES-arm64}; do
	tarball darwin "$arch"
done
(cd "$dist" && sha256sum -- *"$version"*.deb *"$version"*.tar.gz >"lockkeeper_${version}_sha256sums.txt")
