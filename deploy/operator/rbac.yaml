apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce-operator
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
---
# The permissions that the operator needs in each namespace that has AccountSets. It is not allowed to mint.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:operator
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets]
    verbs: [get, list, watch]
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets/status]
    verbs: [update]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update, delete]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:operator
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:operator
subjects:
  - kind: ServiceAccount
    name: mintonce-operator
    namespace: mintonce
---
# The UID of kube-system identifies the cluster. Getting a served namespace shows whether it was deleted, together with
# the operator's RoleBinding. This role stays bound cluster-wide in a restricted installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:cluster-id
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:cluster-id
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:cluster-id
subjects:
  - kind: ServiceAccount
    name: mintonce-operator
    namespace: mintonce
---
# The password of a removed account ends with its Login, which can be in any namespace. This role stays bound
# cluster-wide in a restricted installation, because a RoleBinding would be deleted with the namespace of the Login.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:operator:logins
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [logins]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:operator:logins
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:operator:logins
subjects:
  - kind: ServiceAccount
    name: mintonce-operator
    namespace: mintonce
---
# Bind this role in the namespace of the database. It is not aggregated into the built-in edit role, because the author
# of an AccountSet chooses the host to which the operator connects and sends the admin password.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:operator:edit
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:operator:view
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [delivery.credentials.cozystack.io]
    resources: [accountsets]
    verbs: [get, list, watch]
