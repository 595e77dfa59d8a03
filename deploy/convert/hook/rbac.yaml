# The hook has its own ServiceAccount. RBAC cannot restrict it to one type of Secret; admission-policy.yaml does that.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce-convert-hook
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:convert-hook
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation
rules:
  # Reads <release>-credentials and writes account Secrets. This is cluster-wide because tenants are added and removed.
  - apiGroups: [""]
    resources: [secrets]
    # With OwnerReferencesPermissionEnforcement, changing an owner requires `delete`. The admission policy denies
    # deletions.
    # Only a kind with {user} in legacy.secretName requires `list`.
    verbs: [get, create, update, delete, list]
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [list]
  - apiGroups: [cozystack.io]
    resources: [applicationdefinitions]
    verbs: [list]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:convert-hook
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:convert-hook
subjects:
  - kind: ServiceAccount
    name: mintonce-convert-hook
    namespace: mintonce
---
# The conversion record: up to ten ConfigMaps, each covering 700 releases.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mintonce:convert-hook
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames:
      - credential-conversion
      - credential-conversion-1
      - credential-conversion-2
      - credential-conversion-3
      - credential-conversion-4
      - credential-conversion-5
      - credential-conversion-6
      - credential-conversion-7
      - credential-conversion-8
      - credential-conversion-9
    verbs: [get, update]
  # RBAC cannot limit `create` to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:convert-hook
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce:convert-hook
subjects:
  - kind: ServiceAccount
    name: mintonce-convert-hook
    namespace: mintonce
