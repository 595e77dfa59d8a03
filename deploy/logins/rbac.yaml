apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce-logins
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
---
# The permissions that the Login controller needs in each namespace that has Logins. admission-policy.yaml restricts its
# writes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:logins:applications
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [logins]
    verbs: [get, list, watch]
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [logins/status]
    verbs: [update]
  # To avoid overwriting the admin Secret of an AccountSet.
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets]
    verbs: [list]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list, patch, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [list, watch]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [list, patch, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:logins:applications
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:logins:applications
subjects:
  - kind: ServiceAccount
    name: mintonce-logins
    namespace: mintonce
---
# The permissions that it needs in each namespace that has the accounts of those Logins.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:logins:accounts
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    verbs: [get, list, watch]
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:logins:accounts
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:logins:accounts
subjects:
  - kind: ServiceAccount
    name: mintonce-logins
    namespace: mintonce
---
# A Login creates a Secret and restarts the workloads that use it. The built-in edit role already allows both.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:logins:edit
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [logins]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:logins:view
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [logins]
    verbs: [get, list, watch]
