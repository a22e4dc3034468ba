# Three members on one machine, for trials, which serve clients over TLS, and only those with an account. A failure
# of the machine or its disk stops all of them.
#
#   docker compose -f deploy/compose/protected.yaml up
#
# REST listens on 127.0.0.1:7070, 7071 and 7072, and ZooKeeper on 2181, 2182 and 2183. docs/cluster/security.md describes
# how clients connect.
name: lockkeeper-protected

x-program: &program
  image: ${LOCKKEEPER_IMAGE:-lockkeeper:latest}
  pull_policy: never # the service "certificates" builds it if it is missing
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-member: &member
  <<: *program
  restart: unless-stopped
  stop_grace_period: 30s
  depends_on:
    certificates:
      condition: service_completed_successfully
  healthcheck:
    # Checks that the member is alive, not that it is ready: a restart does not restore a lost quorum.
    test: [CMD, /lockkeeper, health]
    interval: 10s
    timeout: 6s
    retries: 6
    start_period: 5m

# Only the members' own certificates. The keys of the CAs are beside them in the volume. Needs Docker 26 or later.
x-tls: &tls {type: volume, source: certificates, target: /tls, read_only: true, volume: {subpath: members}}

x-environment: &environment
  LOCKKEEPER_INITIAL_CLUSTER: a=https://a:2380,b=https://b:2380,c=https://c:2380
  LOCKKEEPER_CLIENT_LISTEN: 0.0.0.0:2379
  LOCKKEEPER_PEER_LISTEN: 0.0.0.0:2380
  LOCKKEEPER_TLS_CERT_FILE: /tls/member.crt
  LOCKKEEPER_TLS_KEY_FILE: /tls/member.key
  LOCKKEEPER_TLS_CA_FILE: /tls/members-ca.crt
  LOCKKEEPER_ACCOUNT_SHARE: 50%
  LOCKKEEPER_HTTP_CERT_FILE: /tls/http.crt
  LOCKKEEPER_HTTP_KEY_FILE: /tls/http.key
  LOCKKEEPER_HTTP_CA_FILE: /tls/http-ca.crt
  # For Prometheus on this file's network.
  LOCKKEEPER_STATUS_LISTEN: 0.0.0.0:7072
  # For commands in the container, which have the role admin.
  LOCKKEEPER_ENDPOINTS: unix:/data/lockkeeper/admin.sock

# Do not shorten the volumes to "a:/data": Compose takes that for a Windows path.
services:
  # Creates one certificate for all members. It is valid for a year. To renew it:
  #
  #   docker compose -f deploy/compose/protected.yaml run --rm certificates cert renew /data
  certificates:
    <<: *program
    # Only one service builds the image. Builds that run at once and have the same tag can fail.
    build:
      context: ../..
      args: [GO_IMAGE, GOPROXY] # from your environment, if they are set
    command: [cert, create, /data, --member, "members=a,b,c"]
    network_mode: none
    volumes:
      - {type: volume, source: certificates, target: /data}
  a:
    <<: *member
    environment:
      <<: *environment
      LOCKKEEPER_NAME: a
      LOCKKEEPER_ADVERTISE_CLIENT: a:2379
      LOCKKEEPER_ADVERTISE_PEER: a:2380
    ports: ["127.0.0.1:7070:7070", "127.0.0.1:2181:2181"]
    volumes:
      - {type: volume, source: a, target: /data}
      - *tls
  b:
    <<: *member
    environment:
      <<: *environment
      LOCKKEEPER_NAME: b
      LOCKKEEPER_ADVERTISE_CLIENT: b:2379
      LOCKKEEPER_ADVERTISE_PEER: b:2380
    ports: ["127.0.0.1:7071:7070", "127.0.0.1:2182:2181"]
    volumes:
      - {type: volume, source: b, target: /data}
      - *tls
  c:
    <<: *member
    environment:
      <<: *environment
      LOCKKEEPER_NAME: c
      LOCKKEEPER_ADVERTISE_CLIENT: c:2379
      LOCKKEEPER_ADVERTISE_PEER: c:2380
    ports: ["127.0.0.1:7072:7070", "127.0.0.1:2183:2181"]
    volumes:
      - {type: volume, source: c, target: /data}
      - *tls

volumes:
  certificates:
  a:
  b:
  c:
