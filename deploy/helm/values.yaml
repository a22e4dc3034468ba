# With these values the chart renders the manifests of deploy/kubernetes. values.schema.json lists the allowed
# values; unknown names are errors.

image:
  repository: lockkeeper
  tag: latest # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3, 5 or 7. To change it in a running cluster, follow docs/kubernetes.md.
members: 3

# RollingUpdate: the chart refuses an upgrade while a member is not ready. OnDelete: an upgrade restarts no pod; you
# delete them one by one.
updateStrategy: RollingUpdate

# The chart refuses an upgrade that changes members or turns off security, because "helm upgrade --set" resets all
# other values. To confirm such a change, name the running cluster's value here: members: 3, or security: true.
previous: {}

# Instead of serving, each pod restores a snapshot from its standard input. Follow docs/kubernetes.md.
restore:
  enabled: false
  restoredBefore: 0

# TLS between members. Without it, everyone who can reach ports 2379 and 2380 of a member can change all data.
tls:
  enabled: true
  secretName: lockkeeper-tls # must contain tls.crt, tls.key and ca.crt

# Serve clients over TLS, and only those with an account. See docs/security.md before you turn it on in a
# running cluster. If tls.enabled is false, everyone who can reach ports 2379 and 2380 bypasses it.
security:
  enabled: false
  secretName: lockkeeper-http-tls # must contain tls.crt, tls.key and ca.crt

# Accept the JWTs of an issuer. Needs security.enabled.
oidc:
  issuer: "" # for example https://kubernetes.default.svc.cluster.local
  audience: lockkeeper
  # true: the issuer is this cluster's API server. Members trust its CA, and send it their service account's token.
  # false: the issuer has a certificate of a public CA, and gets no token.
  inCluster: false

storage:
  size: 10Gi
  className: "" # empty: the cluster's default

resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 4Gi

# required: a node never runs two members. preferred: it does only if no other node has room.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

zookeeper:
  enabled: true

networkPolicy:
  enabled: true
  # Labels of the pods in this namespace that may connect to REST and ZooKeeper. Neither authenticates its
  # clients unless security.enabled is true.
  clientLabels:
    lockkeeper-client: "true"

# More flags for "lockkeeper serve", for example ["--log-level=debug"].
extraArgs: []

# Example application with sidecars, the same as in deploy/kubernetes/sidecar.
example:
  enabled: false
  image: orders:latest
