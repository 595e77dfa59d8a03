# Allows the mint service to read the status that database operators report. Without it, the Applied condition is
# Unknown, and nobody can mint in a team.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:engines
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: engines
rules:
  - apiGroups: [postgresql.cnpg.io]
    resources: [clusters, databaseroles]
    verbs: [list, watch]
  - apiGroups: [k8s.mariadb.com]
    resources: [users]
    verbs: [list, watch]
  # ClickHouse's chi-storage-<name>, and the blocks of team members. RBAC cannot match a prefix.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:engines
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: engines
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:engines
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
