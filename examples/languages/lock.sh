#!/bin/sh
# Writes a value while it holds a lock: ./lock.sh http://127.0.0.1:7070 orders/42
# lockkeeper renews the lock, and ends the command if the lock is lost.
exec lockkeeper lock "$2" --endpoints "$1" --ttl 10s --grace 1s -- sh -ec '
	echo "token $LOCKKEEPER_TOKEN: press Enter to write"
	read -r _
	# The member refuses the write unless the token still holds the lock.
	curl -fsS -X PUT "$1/v1/data/results/$2?lock=$2&if_token=$LOCKKEEPER_TOKEN" -d "shell, token $LOCKKEEPER_TOKEN"
' sh "$1" "$2"
