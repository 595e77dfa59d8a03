# Kustomize components select on this annotation, which indicates that the pods have an admission port.
- op: add
  path: /metadata/annotations
  value:
    credentials.cozystack.io/serves-webhooks: "true"
# deploy/port-10250 expects the port at this index.
- op: add
  path: /spec/template/spec/containers/0/ports/1
  value:
    name: admission
    containerPort: 9443
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: MINTONCE_ADMISSION_PORT
    value: "9443"
