# Additional permissions for publishing CAs. deploy/base already allows writing Events and *.tenant-ca Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:trust-anchors
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: trust-anchor
rules:
  - apiGroups: [internal.cozystack.io]
    resources: [tenantprojections]
    verbs: [get, list]
  - apiGroups: [internal.cozystack.io]
    resources: [tenantprojections/status]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:trust-anchors
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: trust-anchor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:trust-anchors
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
---
# Lets platform administrators request an immediate sync. It must not be aggregated into tenant roles, because the
# platform decides what is published. The rule lists both API groups because the served group is configurable.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:trust-anchors-sync
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: trust-anchor
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [tenantprojections/sync]
    verbs: [create]
