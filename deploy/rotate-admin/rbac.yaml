apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce-rotate-admin
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: rotate-admin
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mintonce-rotate-admin
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: rotate-admin
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [ADMIN_SECRET]
    verbs: [get, update]
  # The command checks that no other AccountSet with the same admin Secret would be locked out.
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce-rotate-admin
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: rotate-admin
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce-rotate-admin
subjects:
  - kind: ServiceAccount
    name: mintonce-rotate-admin
