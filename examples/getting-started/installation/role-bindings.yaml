# These replace the cluster-wide bindings. For the purpose of each role, see docs/installation/installing.md.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:accounts # the mint service finds its namespaces by this name
  namespace: db
  labels: { app.kubernetes.io/name: mintonce }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "mintonce:accounts" }
subjects:
  - { kind: ServiceAccount, name: mintonce, namespace: mintonce }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:engines
  namespace: db
  labels: { app.kubernetes.io/name: mintonce }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "mintonce:engines" }
subjects:
  - { kind: ServiceAccount, name: mintonce, namespace: mintonce }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:operator
  namespace: db
  labels: { app.kubernetes.io/name: mintonce }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "mintonce:operator" }
subjects:
  - { kind: ServiceAccount, name: mintonce-operator, namespace: mintonce }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:people
  namespace: db
  labels: { app.kubernetes.io/name: mintonce }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "mintonce:people" }
subjects:
  - { kind: ServiceAccount, name: mintonce, namespace: mintonce }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:logins:accounts
  namespace: db
  labels: { app.kubernetes.io/name: mintonce }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "mintonce:logins:accounts" }
subjects:
  - { kind: ServiceAccount, name: mintonce-logins, namespace: mintonce }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:logins:applications
  namespace: shop
  labels: { app.kubernetes.io/name: mintonce }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "mintonce:logins:applications" }
subjects:
  - { kind: ServiceAccount, name: mintonce-logins, namespace: mintonce }
