# The permissions that remain cluster-wide, even if the installation is limited to selected namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  # The expiry scan finds the selected namespaces by their RoleBinding.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames: ["mintonce:accounts"]
    verbs: [list]
  # Also required without Cozystack: the API server checks RBAC before it reports that a group does not exist.
  - apiGroups: [cozystack.io]
    resources: [applicationdefinitions]
    verbs: [list]
  - apiGroups: [cozystack.io]
    resources: [credentialtemplates]
    verbs: [get, list]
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
