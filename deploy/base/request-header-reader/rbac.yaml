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
