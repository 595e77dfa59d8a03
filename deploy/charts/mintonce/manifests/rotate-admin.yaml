# Generated from deploy/rotate-admin by "npm run chart". Do not edit.
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: rotate-admin
    app.kubernetes.io/name: mintonce
  name: mintonce-rotate-admin
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: rotate-admin
    app.kubernetes.io/name: mintonce
  name: mintonce-rotate-admin
rules:
- apiGroups:
  - ""
  resourceNames:
  - ADMIN_SECRET
  resources:
  - secrets
  verbs:
  - get
  - update
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
  verbs:
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: rotate-admin
    app.kubernetes.io/name: mintonce
  name: mintonce-rotate-admin
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce-rotate-admin
subjects:
- kind: ServiceAccount
  name: mintonce-rotate-admin
---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: rotate-admin
    app.kubernetes.io/name: mintonce
  name: mintonce-rotate-admin
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/component: rotate-admin
        app.kubernetes.io/name: mintonce
    spec:
      activeDeadlineSeconds: 900
      backoffLimit: 2
      template:
        metadata:
          labels:
            app.kubernetes.io/component: rotate-admin
            app.kubernetes.io/name: mintonce
        spec:
          containers:
          - args:
            - ACCOUNTSET
            command:
            - node
            - dist/cli.js
            - rotate-admin
            - --no-tunnel
            image: ghcr.io/mintonce/mintonce:0.13.0
            name: mintonce
            resources:
              limits:
                memory: 256Mi
              requests:
                cpu: 20m
                memory: 128Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
          enableServiceLinks: false
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          serviceAccountName: mintonce-rotate-admin
  schedule: 17 9 * * 2
  successfulJobsHistoryLimit: 1
