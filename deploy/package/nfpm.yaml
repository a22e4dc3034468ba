# The Debian package. "make dist" sets the variables, and puts the binary, completions, man pages and monitoring
# into ${STAGE}, and the documentation into ${DOC}.
name: lockkeeper
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none

maintainer: Lockkeeper
description: |
  Distributed lock service in one binary.
  A quorum of members grants locks with fencing tokens, in order of arrival.
  Clients use HTTP, the clients for Go, Python and TypeScript, the command line
  or a ZooKeeper client.
section: net
priority: optional
depends:
  - systemd
contents:
  - src: ${STAGE}/lockkeeper
    expand: true
    dst: /usr/bin/lockkeeper
    file_info: {mode: 0755}
  - src: deploy/systemd/lockkeeper.service
    dst: /usr/lib/systemd/system/lockkeeper.service
    file_info: {mode: 0644}
  - src: deploy/systemd/sysusers.conf
    dst: /usr/lib/sysusers.d/lockkeeper.conf
    file_info: {mode: 0644}
  - src: deploy/systemd/tmpfiles.conf
    dst: /usr/lib/tmpfiles.d/lockkeeper.conf
    file_info: {mode: 0644}
  - src: deploy/package/lockkeeper.yaml
    dst: /etc/lockkeeper/lockkeeper.yaml
    type: config|noreplace
    file_info: {mode: 0644}
  - src: ${STAGE}/completion/lockkeeper.bash
    expand: true
    dst: /usr/share/bash-completion/completions/lockkeeper
    file_info: {mode: 0644}
  - src: ${STAGE}/completion/_lockkeeper
    expand: true
    dst: /usr/share/zsh/vendor-completions/_lockkeeper
    file_info: {mode: 0644}
  - src: ${STAGE}/completion/lockkeeper.fish
    expand: true
    dst: /usr/share/fish/vendor_completions.d/lockkeeper.fish
    file_info: {mode: 0644}
  - src: ${STAGE}/man/*.1
    expand: true
    dst: /usr/share/man/man1
    file_info: {mode: 0644}
  - src: ${STAGE}/monitoring/*
    expand: true
    dst: /usr/share/lockkeeper/monitoring
    file_info: {mode: 0644}
  - src: ${DOC}/
    expand: true
    dst: /usr/share/doc/lockkeeper
    file_info: {mode: 0644}
scripts:
  postinstall: deploy/package/postinst.sh
  preremove: deploy/package/prerm.sh
