resources:
  - ../../../kubernetes
components:
  - ../../../kubernetes/restore
