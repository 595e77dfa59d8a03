# The ServiceAccount for the job. It can run commands in pods, which makes it the most privileged one in mintonce.
# admission-policy.yaml restricts it. Delete these resources when the conversion is complete.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce-convert-job
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:convert-job
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
rules:
  # Tenants' Secrets, and credential-rotation-* in this namespace.
  - apiGroups: [""]
    resources: [secrets]
    # Only a kind with {user} in legacy.secretName requires `list`.
    verbs: [get, create, update, delete, list]
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get, patch]
  - apiGroups: [cozystack.io]
    resources: [applicationdefinitions]
    verbs: [list]
  # To check whether tenants can still read the passwords.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles]
    verbs: [list]
  # To find the primary of a MariaDB.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # A WebSocket is opened with a GET request, which maps to the get verb. Since 1.35, kube-apiserver also requires
  # create (kubernetes/kubernetes#133515, pkg/registry/core/pod/rest/subresources.go).
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [get, create]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:convert-job
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:convert-job
subjects:
  - kind: ServiceAccount
    name: mintonce-convert-job
    namespace: mintonce
---
# The conversion record, which the hook creates.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mintonce:convert-job
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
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
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mintonce:convert-job
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce:convert-job
subjects:
  - kind: ServiceAccount
    name: mintonce-convert-job
    namespace: mintonce
