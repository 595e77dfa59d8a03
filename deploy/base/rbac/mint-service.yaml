# Permissions for the mint service. RBAC cannot restrict them to one type of Secret; admission-policy.yaml does that.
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
# Allows the mint service to read the front-proxy CA. The built-in extension-apiserver-authentication-reader role grants
# more than is needed.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mintonce:request-header-reader
  namespace: kube-system
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [extension-apiserver-authentication]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:request-header-reader
  namespace: kube-system
  labels:
    app.kubernetes.io/name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce:request-header-reader
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
