# Permissions on named objects only. admission-policy.yaml restricts patches to the caBundle field.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mintonce:ca
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [mintonce-ca]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:ca
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce:ca
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:apiservice-ca
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    resourceNames: [v1alpha1.credentials.cozystack.io]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:apiservice-ca
  labels:
    app.kubernetes.io/name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:apiservice-ca
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
