# Three members whose clients need no account. docs/kubernetes.md creates their Secret.
# docs/kubernetes-operations.md has an overlay for your changes, such as the image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
