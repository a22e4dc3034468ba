# Three members that serve clients over TLS, and only those with an account. docs/cluster/kubernetes.md creates their
# Secrets. docs/cluster/kubernetes-setups.md has an overlay for your changes, such as the image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
patches:
  - path: statefulset.yaml
  - target:
      kind: Service
      name: lockkeeper-members
    patch: |
      - {op: replace, path: /spec/ports/2, value: {name: status, port: 7072, targetPort: status}}
  - target:
      kind: NetworkPolicy
    patch: |
      # Prometheus may read /metrics at the port "status", without an account.
      - op: add
        path: /spec/ingress/1/ports/-
        value:
          protocol: TCP
          port: status
