apiVersion: v1
kind: ServiceAccount
metadata: { name: rotation, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: orders-rotation, namespace: default }
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    resourceNames: [orders.web-a, orders.web-b]
    verbs: [get]
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    resourceNames: [orders.web-a, orders.web-b]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [orders-login]
    verbs: [get, update]
  # Required only for --first. RBAC cannot restrict `create` by name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # Required for the DRAINED command.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [orders-api]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: orders-rotation, namespace: default }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders-rotation }
subjects: [{ kind: ServiceAccount, name: rotation, namespace: default }]
