#!/bin/sh
# Creates the user and the directories. It does not start the member, because with the default configuration
# that would create a cluster of one member.
set -e
systemd-sysusers lockkeeper.conf
systemd-tmpfiles --create lockkeeper.conf
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	# An upgrade restarts the member. Upgrade one machine at a time to keep the quorum.
	if [ "$1" = configure ] && [ -n "$2" ]; then
		# A member that cannot start must not leave the package half configured. systemd keeps restarting it.
		systemctl try-restart lockkeeper.service || echo "Lockkeeper has not started again; see journalctl -u lockkeeper" >&2
	fi
fi
if [ "$1" = configure ] && [ -z "$2" ]; then
	cat <<'END'
Lockkeeper is installed, but not started.
  For this machine alone:  systemctl enable --now lockkeeper && lockkeeper status
  To keep a trial's locks, first move its data as described in
  /usr/share/doc/lockkeeper/README.md
  For a cluster, first edit /etc/lockkeeper/lockkeeper.yaml as described in
  /usr/share/doc/lockkeeper/docs/operations.md
END
fi
