# Example: an application with two pods, one of which is the leader. Set your application's image and args in
# deployment.yaml, then run "kubectl apply -k deploy/kubernetes/sidecar" in the namespace of the members.
# It has no account. For members with TLS and accounts, see docs/cluster/kubernetes-sidecar.md#run-a-sidecar.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - service.yaml
