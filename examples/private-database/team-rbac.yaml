apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: orders-analysts, namespace: db }
rules:
  # Read, mint and revoke one's own password.
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials, credentials/mint, credentials/revoke]
    resourceNames: [orders.analysts]
    verbs: [get, create]
  # Find the pod behind the relay's Service.
  - { apiGroups: [""], resources: [services], resourceNames: [orders-relay], verbs: [get] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  # Open a tunnel to that pod, and to no other.
  - { apiGroups: [""], resources: [pods], resourceNames: [orders-relay-0], verbs: [get] }
  - { apiGroups: [""], resources: [pods/portforward], resourceNames: [orders-relay-0], verbs: [get, create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: orders-analysts, namespace: db }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders-analysts }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: analysts }
