# A kind of application, a release with two users, and a ServiceAccount that can mint their passwords. See docs/mint-service/running-as-a-worker.md.
apiVersion: v1
kind: Namespace
metadata:
  name: mintonce-dev
---
apiVersion: cozystack.io/v1alpha1
kind: ApplicationDefinition
metadata:
  name: mintonce-dev
spec:
  application: { kind: Example, plural: examples, singular: example, openAPISchema: "{}" }
  release:
    prefix: example-
    chartRef: { kind: OCIRepository, name: example, namespace: mintonce-dev }
  credentials:
    format: { name: scram-sha-256 }
    accounts:
      - { kind: ValuesMap, path: users }
      - { kind: Static, name: postgres, owner: platform }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: example-orders
  namespace: mintonce-dev
  labels:
    apps.cozystack.io/application.group: apps.cozystack.io
    apps.cozystack.io/application.kind: Example
    apps.cozystack.io/application.name: orders
spec:
  interval: 5m
  chartRef: { kind: OCIRepository, name: example, namespace: mintonce-dev } # does not have to exist
  values:
    users:
      web: {}
      reporting: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: developer
  namespace: mintonce-dev
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: developer
  namespace: mintonce-dev
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    verbs: [get, list]
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: developer
  namespace: mintonce-dev
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: developer }
subjects:
  - { kind: ServiceAccount, name: developer, namespace: mintonce-dev }
