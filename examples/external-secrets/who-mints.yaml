# Can only mint passwords for one account. External Secrets Operator authenticates with its token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-minter
  namespace: default
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: orders-minter
  namespace: default
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint]
    resourceNames: [orders.web]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: orders-minter
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: orders-minter
subjects:
  - kind: ServiceAccount
    name: orders-minter
    namespace: default
