# The permissions of the mint service on a platform. RBAC cannot restrict them to one type of Secret;
# ../common/admission-policy.yaml does that.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update, delete]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get, list]
  - apiGroups: [cozystack.io]
    resources: [applicationdefinitions]
    verbs: [get, list]
  - apiGroups: [cozystack.io]
    resources: [credentialtemplates]
    verbs: [get, list]
  # Required to set an owner reference with blockOwnerDeletion.
  - apiGroups: [cozystack.io]
    resources: [credentialtemplates/finalizers]
    verbs: [update]
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
---
# Lets tenants request a sync, which also requires `update` on the application itself. See users.yaml for the labels.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:sync
  labels:
    app.kubernetes.io/name: mintonce
    rbac.cozystack.io/aggregate-to-tenant: "true"
    rbac.cozystack.io/aggregate-to-tenant-admin: "true"
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [helmreleases/sync]
    verbs: [create]
