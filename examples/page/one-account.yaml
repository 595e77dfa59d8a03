apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: orders.jane, namespace: db }
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    resourceNames: [orders.jane]
    verbs: [get]
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    resourceNames: [orders.jane]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: orders.jane, namespace: db }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders.jane }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: User, name: jane@example.org }
