# RBAC cannot select by label. The source itself requests only the Secrets that match its selector.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:events-trust-anchor-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:events-trust-anchor-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:events-trust-anchor-secrets
subjects:
  - kind: ServiceAccount
    name: mintonce-events
    namespace: mintonce
