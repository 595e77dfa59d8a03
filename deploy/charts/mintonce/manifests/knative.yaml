# Generated from knative/standalone by "npm run chart". Do not edit.
apiVersion: v1
kind: Namespace
metadata:
  labels:
    app.kubernetes.io/name: mintonce
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
  name: mintonce
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce
rules:
- apiGroups:
  - authentication.k8s.io
  resources:
  - tokenreviews
  verbs:
  - create
- apiGroups:
  - authorization.k8s.io
  resources:
  - subjectaccessreviews
  verbs:
  - create
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - mintonce:accounts
  resources:
  - rolebindings
  verbs:
  - list
- apiGroups:
  - cozystack.io
  resources:
  - applicationdefinitions
  verbs:
  - list
- apiGroups:
  - cozystack.io
  resources:
  - credentialtemplates
  verbs:
  - get
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:accounts
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  - list
  - watch
  - update
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: engines
    app.kubernetes.io/name: mintonce
  name: mintonce:engines
rules:
- apiGroups:
  - postgresql.cnpg.io
  resources:
  - clusters
  - databaseroles
  verbs:
  - list
  - watch
- apiGroups:
  - k8s.mariadb.com
  resources:
  - users
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
  verbs:
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.cozystack.io/aggregate-to-tenant: "true"
    rbac.cozystack.io/aggregate-to-tenant-admin: "true"
  name: mintonce:mint
rules:
- apiGroups:
  - core.cozystack.io
  - credentials.cozystack.io
  resources:
  - credentials/mint
  - credentials/revoke
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:review
rules:
- apiGroups:
  - core.cozystack.io
  - credentials.cozystack.io
  resources:
  - credentials
  verbs:
  - list
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
  - logins
  verbs:
  - list
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - roles
  - rolebindings
  - clusterroles
  - clusterrolebindings
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.cozystack.io/aggregate-to-tenant: "true"
    rbac.cozystack.io/aggregate-to-tenant-view: "true"
  name: mintonce:view
rules:
- apiGroups:
  - core.cozystack.io
  - credentials.cozystack.io
  resources:
  - credentials
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce
subjects:
- kind: ServiceAccount
  name: mintonce
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:accounts
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:accounts
subjects:
- kind: ServiceAccount
  name: mintonce
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: engines
    app.kubernetes.io/name: mintonce
  name: mintonce:engines
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:engines
subjects:
- kind: ServiceAccount
  name: mintonce
  namespace: mintonce
---
apiVersion: serving.knative.dev/v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: mintonce
    networking.knative.dev/visibility: cluster-local
  name: mintonce
  namespace: mintonce
spec:
  template:
    metadata:
      annotations:
        autoscaling.knative.dev/max-scale: "5"
        autoscaling.knative.dev/min-scale: "0"
      labels:
        app.kubernetes.io/name: mintonce
    spec:
      containerConcurrency: 50
      containers:
      - env:
        - name: MINTONCE_API_GROUP
          value: core.cozystack.io
        - name: MINTONCE_AUDIENCES
          value: mintonce
        - name: MINTONCE_DEADLINE_SECONDS
          value: "20"
        - name: MINTONCE_KUBE_TIMEOUT_SECONDS
          value: "5"
        - name: MINTONCE_LOG_LEVEL
          value: info
        - name: MINTONCE_EXPIRY
          value: tick
        image: ghcr.io/mintonce/mintonce:0.13.0
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /livez
          periodSeconds: 10
          timeoutSeconds: 3
        name: mintonce
        ports:
        - containerPort: 8080
          name: http1
        readinessProbe:
          httpGet:
            path: /livez
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 96Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
      enableServiceLinks: false
      serviceAccountName: mintonce
      timeoutSeconds: 60
---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: expiry
    app.kubernetes.io/name: mintonce
  name: mintonce-expiry
  namespace: mintonce
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/component: expiry
        app.kubernetes.io/name: mintonce
    spec:
      activeDeadlineSeconds: 120
      backoffLimit: 0
      template:
        metadata:
          labels:
            app.kubernetes.io/component: expiry
            app.kubernetes.io/name: mintonce
        spec:
          containers:
          - command:
            - node
            - dist/cli.js
            - expire
            env:
            - name: MINTONCE_LOG_LEVEL
              value: info
            image: ghcr.io/mintonce/mintonce:0.13.0
            name: mintonce
            resources:
              limits:
                memory: 256Mi
              requests:
                cpu: 50m
                memory: 96Mi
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
          serviceAccountName: mintonce
  schedule: '* * * * *'
  startingDeadlineSeconds: 50
  successfulJobsHistoryLimit: 0
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce-secrets
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce'
    name: mint-service-only
  matchConstraints:
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - secrets
  validations:
  - expression: oldObject == null || variables.updatesOpaqueAccount || variables.revokesOpaqueAccount
      || variables.updatesOwnCa || (oldObject.metadata.name.endsWith('.account') &&
      oldObject.type == 'kubernetes.io/basic-auth') || (oldObject.metadata.name.endsWith('.tenant-ca')
      && oldObject.type == 'Opaque')
    messageExpression: '''mintonce may change or delete only Secrets named *.account
      of type kubernetes.io/basic-auth and *.tenant-ca of '' + ''type Opaque, and
      '' + oldObject.metadata.name + '' is of type '' + oldObject.type + ''. It may
      also update an Opaque *.account that has the label credentials.cozystack.io/account=true'''
  - expression: object == null || variables.updatesOpaqueAccount || variables.revokesOpaqueAccount
      || variables.updatesOwnCa || (object.metadata.name.endsWith('.account') && object.type
      == 'kubernetes.io/basic-auth') || (object.metadata.name.endsWith('.tenant-ca')
      && object.type == 'Opaque')
    messageExpression: '''mintonce may write only Secrets named *.account of type
      kubernetes.io/basic-auth and *.tenant-ca of type '' + ''Opaque, and '' + object.metadata.name
      + '' would be of type '' + object.type'
  - expression: object == null || !object.metadata.name.endsWith('.tenant-ca') ||
      !has(object.data) || object.data.all(key, key == 'ca.crt')
    messageExpression: '''mintonce may write nothing but ca.crt into a Secret named
      *.tenant-ca, and '' + object.metadata.name + '' would hold more'''
  - expression: object == null || !object.metadata.name.endsWith('.tenant-ca') ||
      !has(object.data) || !('ca.crt' in object.data) || !['UFJJVkFURSBLRV', 'BSSVZBVEUgS0VZ',
      'QUklWQVRFIEtFW'].exists(part, object.data['ca.crt'].contains(part))
    messageExpression: '''mintonce may write certificates only into a Secret named
      *.tenant-ca, and ca.crt of '' + object.metadata.name + '' would hold a private
      key'''
  - expression: request.operation != 'CREATE' || (object.metadata.name.matches('^.+[.].+[.].+-[0-9a-f]{8}[.]account$')
      && object.metadata.?labels[?'credentials.cozystack.io/team'].hasValue()) ||
      authorizer.group('helm.toolkit.fluxcd.io').resource('helmreleases').namespace(request.namespace)
      .check('get').allowed()
    message: mintonce may create only the Secrets of a team's people, unless it may
      get HelmReleases, as on a platform
  variables:
  - expression: request.operation == 'UPDATE' && [oldObject, object].all(secret, secret.type
      == 'Opaque')
    name: updatesOpaque
  - expression: variables.updatesOpaque && request.name.endsWith('.account') && [oldObject,
      object].all(secret, secret.metadata.?labels[?'credentials.cozystack.io/account'].orValue('')
      == 'true')
    name: updatesOpaqueAccount
  - expression: variables.updatesOpaque && request.name.endsWith('.account') && oldObject.metadata.?labels
      == object.metadata.?labels && [oldObject, object].map(secret, secret.metadata.?annotations[?'credentials.cozystack.io/origin'].orValue(''))
      == ['Minted', 'Revoked']
    name: revokesOpaqueAccount
  - expression: variables.updatesOpaque && request.namespace == 'mintonce' && request.name
      == 'mintonce-ca'
    name: updatesOwnCa
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce-secrets
spec:
  policyName: mintonce-secrets
  validationActions:
  - Deny
