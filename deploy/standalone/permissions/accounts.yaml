# The permissions that the mint service needs in each namespace that has accounts. The admission policy restricts which
# Secrets it can update.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:accounts
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, update]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:accounts
  labels:
    app.kubernetes.io/name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:accounts
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
