# The admission policy in deploy/standalone/certificates restricts patches to the caBundle field.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:webhook-ca
  labels:
    app.kubernetes.io/name: mintonce
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
    resourceNames: [mintonce]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:webhook-ca
  labels:
    app.kubernetes.io/name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:webhook-ca
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
