# A TenantProjection holds only the names of Secrets and their keys.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:events-trust-anchors
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
rules:
  - apiGroups: [internal.cozystack.io]
    resources: [tenantprojections]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:events-trust-anchors
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:events-trust-anchors
subjects:
  - kind: ServiceAccount
    name: mintonce-events
    namespace: mintonce
