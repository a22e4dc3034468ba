# Builds the image from source, with Docker (BuildKit), podman or buildah:
#
#   docker build -t lockkeeper .
#
# docs/operations.md describes the build arguments.

ARG GO_IMAGE=golang:1.26
# The version of internal/version. A label cannot read it from that file.
ARG VERSION=v0.8.0

# Go runs on the builder's own platform and cross-compiles, so no platform needs emulation.
# "make image" replaces this stage with a directory, which it fills with the same script and the machine's Go.
FROM --platform=${BUILDPLATFORM} ${GO_IMAGE} AS compiled
ARG GOPROXY
ARG TARGETARCH
ARG VERSION
ENV GOMODCACHE=/cache/modules GOCACHE=/cache/build
WORKDIR /src
COPY . .
RUN --mount=type=cache,id=lockkeeper-go,target=/cache scripts/image-files.sh "${TARGETARCH}" "${VERSION}" /files

# The image has one static binary, root CAs, their licences and an empty directory for data.
FROM scratch

ARG VERSION
ARG REVISION=unknown

LABEL org.opencontainers.image.title="Lockkeeper" \
      org.opencontainers.image.description="A distributed lock service in one binary" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# No --chmod: BuildKit also applies it to the directories that it creates, and the user could not enter them.
COPY --from=compiled /files/root /
# A new volume gets the owner of this directory. The member creates a subdirectory that only it can read.
COPY --from=compiled --chown=65532:65532 /files/data /data

# A number, because the image has no /etc/passwd, and because runAsNonRoot of Kubernetes needs one.
USER 65532:65532
WORKDIR /
VOLUME /data

# Clients connect from other containers. The ports for members stay on loopback until you configure them.
ENV LOCKKEEPER_DATA_DIR=/data/lockkeeper \
    LOCKKEEPER_HTTP_LISTEN=0.0.0.0:7070 \
    LOCKKEEPER_ZOOKEEPER_LISTEN=0.0.0.0:2181
EXPOSE 7070 2181 2379 2380

# OCI images cannot contain a health check. Configure "/lockkeeper health" where you run the container.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/lockkeeper"]
CMD ["serve"]
