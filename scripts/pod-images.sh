#!/usr/bin/env bash
# Builds the images of "make pods", and writes an archive of each: scripts/pod-images.sh DIRECTORY. It pulls nothing.
set -euo pipefail
archives=$(realpath -e "${1:?usage: scripts/pod-images.sh DIRECTORY}")
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
export BUILDAH="buildah --storage-driver=vfs --root=$work/storage --runroot=$work/run"

# archive NAME prints buildah's name for the archive of an image.
archive() { echo "docker-archive:$archives/${1//[\/:]/-}.tar:$1"; }

# image NAME COMMAND DIRECTORY… builds an image with the files of these directories in $work.
image() {
	local container directory
	container=$($BUILDAH from scratch)
	for directory in "${@:3}"; do $BUILDAH copy --quiet "$container" "$work/$directory" /; done
	$BUILDAH config --env PATH=/bin --user 65532 --cmd "$2" "$container"
	$BUILDAH commit --quiet "$container" "$(archive "$1")" >/dev/null
}

built=$(ARCHES=$(go env GOARCH) scripts/build-image.sh lockkeeper:latest)
for name in lockkeeper:latest "example.com/lockkeeper:$(scripts/version.sh)"; do
	$BUILDAH push --quiet "${built#* }" "$(archive "$name")"
done

mkdir -p "$work"/{pause,orders,busybox/bin}
# The first process of each pod.
gcc -static -include signal.h -include unistd.h -o "$work/pause/pause" -xc - \
	<<<'int main(void) { signal(SIGCHLD, SIG_IGN); signal(SIGTERM, _exit); for (;;) pause(); }'
CGO_ENABLED=0 go -C deploy/test build -o "$work/orders/orders" ./orders
install "$(command -v busybox)" "$work/busybox/bin"
for applet in $(busybox --list | grep -vx busybox); do ln -s busybox "$work/busybox/bin/$applet"; done

image example.com/pause:1 /pause pause
image busybox:stable sh busybox
image busybox:stable-musl sh busybox
image orders:latest /orders orders busybox
image orders:no-shell /orders orders
