# The rights that stay cluster-wide, even in an installation for chosen namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  # Expiry finds the chosen namespaces by their binding.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames: ["mintonce:accounts"]
    verbs: [list]
  # Needed without Cozystack too: the API server checks RBAC before it says that a group does not exist.
  - apiGroups: [cozystack.io]
    resources: [applicationdefinitions]
    verbs: [list]
  - apiGroups: [cozystack.io]
    resources: [credentialtemplates]
    verbs: [get, list]
