# The admin Secret, and the permission to update it. See examples/admin-token/README.md.
apiVersion: v1
kind: Secret
metadata: { name: orders-admin, namespace: db }
stringData:
  username: mintonce # the CronJob adds the key password
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: orders-admin-token, namespace: db }
rules:
  - { apiGroups: [""], resources: [secrets], resourceNames: [orders-admin], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: orders-admin-token, namespace: db }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders-admin-token }
subjects:
  - { kind: ServiceAccount, name: orders-admin-token, namespace: db }
