# Roles for users and pipelines. The labels aggregate them into the Cozystack tenant roles: use, admin and super-admin
# inherit from view, and super-admin inherits from admin. cozy:tenant, the role of a tenant's ServiceAccount, has its
# own label. The rules list both API groups because the served group is configurable.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:view
  labels:
    app.kubernetes.io/name: mintonce
    rbac.cozystack.io/aggregate-to-tenant: "true"
    rbac.cozystack.io/aggregate-to-tenant-view: "true"
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:mint
  labels:
    app.kubernetes.io/name: mintonce
    rbac.cozystack.io/aggregate-to-tenant: "true"
    rbac.cozystack.io/aggregate-to-tenant-admin: "true"
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    verbs: [create]
---
# Everything that `mintonce access` reads. Bind it cluster-wide, because ClusterRoleBindings and the Logins of other
# namespaces are part of every report.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:review
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    verbs: [list]
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets, logins]
    verbs: [list]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings, clusterroles, clusterrolebindings]
    verbs: [list]
  # Blocks are ConfigMaps. RBAC cannot select them by their label.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [list]
