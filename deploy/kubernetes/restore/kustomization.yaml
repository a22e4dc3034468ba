# Instead of serving, each pod restores a snapshot from its standard input. List this directory under "components" of
# your overlay for the steps in docs/cluster/kubernetes-backup.md. Take it out afterwards, with the patch below.
#
# A restore requires --wait. Choose its value with docs/cluster/backup.md#the-wait, and add it to the overlay's "patches":
#
#   - target: {kind: StatefulSet, labelSelector: app.kubernetes.io/name=lockkeeper}
#     patch: |
#       - {op: add, path: /spec/template/spec/containers/0/args/4, value: --wait=1h1m}
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: StatefulSet
      labelSelector: app.kubernetes.io/name=lockkeeper
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/args/0, value: snapshot}
      - {op: add, path: /spec/template/spec/containers/0/args/1, value: restore}
      - {op: add, path: /spec/template/spec/containers/0/args/2, value: "-"}
      - {op: add, path: /spec/template/spec/containers/0/args/3, value: --restored-before=0}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: TMPDIR, value: /data}}
      - {op: add, path: /spec/template/spec/containers/0/stdin, value: true}
      - {op: add, path: /spec/template/spec/containers/0/stdinOnce, value: true}
      # A restore serves no /healthz, so these two probes would end it during its wait.
      - {op: remove, path: /spec/template/spec/containers/0/startupProbe}
      - {op: remove, path: /spec/template/spec/containers/0/livenessProbe}
