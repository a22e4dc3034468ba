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
      # Prometheus reads /metrics at the port "status", without an account. They name the accounts, so this is a
      # rule of its own: an overlay that admits the clients of another namespace does not admit them here.
      - op: add
        path: /spec/ingress/-
        value:
          from:
            - podSelector:
                matchLabels:
                  lockkeeper-client: "true"
          ports:
            - protocol: TCP
              port: status
