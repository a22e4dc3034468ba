# A contender of contenders_test.go that uses the sidecar at the socket $1.
set -eu
socket=$1
post() { curl -fsS --retry 100 --retry-delay 1 --retry-connrefused --unix-socket "$socket" -X POST "http://localhost/v1/locks/$LOCK/$1"; }

grant=$(post 'acquire?wait=30m&max_hold=1h')
token=$(printf %s "$grant" | jq .token)
echo "says held $token"
cat
post "keepalive?token=$token" >/dev/null
post "release?token=$token" >/dev/null
