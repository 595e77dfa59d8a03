apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: orders-database
  namespace: default
spec:
  interval: 10m
  path: ./database
  prune: true
  # Delays the Job until the account exists and the Cluster is ready.
  wait: true
  timeout: 15m
  sourceRef:
    kind: GitRepository
    name: orders
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: orders-login
  namespace: default
spec:
  dependsOn:
    - name: orders-database
  interval: 10m
  path: ./login
  prune: true
  wait: true
  # A Job template is immutable. Flux recreates the Job, which then finds the existing Secret.
  force: true
  sourceRef:
    kind: GitRepository
    name: orders
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: orders-api
  namespace: default
spec:
  dependsOn:
    - name: orders-login
  interval: 10m
  path: ./api
  prune: true
  wait: true
  sourceRef:
    kind: GitRepository
    name: orders
