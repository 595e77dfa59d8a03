# The ApiServerSource watches as this ServiceAccount. It can read only HelmReleases, including their values.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce-events
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:events
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
rules:
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:events
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:events
subjects:
  - kind: ServiceAccount
    name: mintonce-events
    namespace: mintonce
