# Generated from deploy/apiserver by "npm run chart". Do not edit.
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
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:request-header-reader
  namespace: kube-system
rules:
- apiGroups:
  - ""
  resourceNames:
  - extension-apiserver-authentication
  resources:
  - configmaps
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - delete
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - helm.toolkit.fluxcd.io
  resources:
  - helmreleases
  verbs:
  - get
  - list
- apiGroups:
  - cozystack.io
  resources:
  - applicationdefinitions
  verbs:
  - get
  - list
- apiGroups:
  - cozystack.io
  resources:
  - credentialtemplates
  verbs:
  - get
  - list
- apiGroups:
  - cozystack.io
  resources:
  - credentialtemplates/finalizers
  verbs:
  - update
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
    rbac.cozystack.io/aggregate-to-tenant: "true"
    rbac.cozystack.io/aggregate-to-tenant-admin: "true"
  name: mintonce:sync
rules:
- apiGroups:
  - core.cozystack.io
  - credentials.cozystack.io
  resources:
  - helmreleases/sync
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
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
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:request-header-reader
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mintonce:request-header-reader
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
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-admission
  namespace: mintonce
spec:
  ports:
  - appProtocol: https
    name: admission
    port: 443
    targetPort: admission
  selector:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver
  namespace: mintonce
spec:
  ports:
  - appProtocol: https
    name: https
    port: 443
    targetPort: https
  selector:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver-metrics
  namespace: mintonce
spec:
  clusterIP: None
  ports:
  - appProtocol: http
    name: metrics
    port: 9090
    targetPort: metrics
  selector:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    credentials.cozystack.io/serves-webhooks: "true"
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver
  namespace: mintonce
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/component: apiserver
      app.kubernetes.io/name: mintonce
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/component: apiserver
        app.kubernetes.io/name: mintonce
    spec:
      containers:
      - env:
        - name: PORT
          value: "8443"
        - name: MINTONCE_TLS_CERT_FILE
          value: /etc/mintonce/tls/tls.crt
        - name: MINTONCE_TLS_KEY_FILE
          value: /etc/mintonce/tls/tls.key
        - name: MINTONCE_FRONT_PROXY
          value: "on"
        - name: MINTONCE_API_GROUP
          value: credentials.cozystack.io
        - name: MINTONCE_AUDIENCES
          value: mintonce
        - name: MINTONCE_DEADLINE_SECONDS
          value: "20"
        - name: MINTONCE_KUBE_TIMEOUT_SECONDS
          value: "5"
        - name: MINTONCE_DRAIN_SECONDS
          value: "5"
        - name: MINTONCE_METRICS_PORT
          value: "9090"
        - name: MINTONCE_LOG_LEVEL
          value: info
        - name: MINTONCE_ADMISSION_PORT
          value: "9443"
        image: ghcr.io/mintonce/mintonce:0.13.0
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /livez
            port: https
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 3
        name: mintonce
        ports:
        - containerPort: 8443
          name: https
        - containerPort: 9443
          name: admission
        - containerPort: 9090
          name: metrics
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: https
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 6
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
        startupProbe:
          failureThreshold: 60
          httpGet:
            path: /livez
            port: https
            scheme: HTTPS
          periodSeconds: 1
          timeoutSeconds: 2
        volumeMounts:
        - mountPath: /etc/mintonce/tls
          name: tls
          readOnly: true
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: mintonce
      terminationGracePeriodSeconds: 35
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: apiserver
            app.kubernetes.io/name: mintonce
        matchLabelKeys:
        - pod-template-hash
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: apiserver
            app.kubernetes.io/name: mintonce
        matchLabelKeys:
        - pod-template-hash
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - name: tls
        secret:
          defaultMode: 292
          secretName: mintonce-apiserver-tls
---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: sweep
    app.kubernetes.io/name: mintonce
  name: mintonce-sweep
  namespace: mintonce
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/component: sweep
        app.kubernetes.io/name: mintonce
    spec:
      activeDeadlineSeconds: 900
      backoffLimit: 0
      template:
        metadata:
          labels:
            app.kubernetes.io/component: sweep
            app.kubernetes.io/name: mintonce
        spec:
          containers:
          - command:
            - node
            - dist/cli.js
            - sweep
            env:
            - name: MINTONCE_KUBE_TIMEOUT_SECONDS
              value: "9"
            - name: MINTONCE_LOG_LEVEL
              value: info
            image: ghcr.io/mintonce/mintonce:0.13.0
            name: mintonce
            resources:
              limits:
                memory: 512Mi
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
  schedule: '*/5 * * * *'
  startingDeadlineSeconds: 120
  successfulJobsHistoryLimit: 1
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver
  namespace: mintonce
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: apiserver
      app.kubernetes.io/name: mintonce
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: admission
    app.kubernetes.io/name: mintonce
  name: mintonce-password-warning
spec:
  failurePolicy: Ignore
  matchConditions:
  - expression: params.?spec.?application.?kind.orValue('') == request.kind.kind
    name: defines-this-kind
  - expression: params.?spec.?credentials.?accounts.orValue([]).exists(source, source.?path.orValue('')
      == 'users') || params.metadata.?annotations[?'credentials.cozystack.io/definition'].orValue('')
      .matches(r'"path"\s*:\s*"users"')
    name: declares-users
  matchConstraints:
    resourceRules:
    - apiGroups:
      - apps.cozystack.io
      apiVersions:
      - v1alpha1
      operations:
      - CREATE
      - UPDATE
      resources:
      - '*'
  paramKind:
    apiVersion: cozystack.io/v1alpha1
    kind: ApplicationDefinition
  validations:
  - expression: size(variables.withPassword) == 0
    message: 'a password in spec.users has no effect, and any current password still
      works: to replace it, run kubectl mint (with --server on Knative or a worker)'
    messageExpression: '''spec.users.'' + variables.withPassword[0] + ''.password
      has no effect, and any current password still works: '' + ''to replace it, run
      kubectl mint (with --server on Knative or a worker)'' + (size(variables.withPassword)
      > 1 ? ''; other users have this field too'' : '''')'
  variables:
  - expression: object.?spec.?users.orValue({})
    name: users
  - expression: 'variables.users == null ? [] : variables.users.filter(name, variables.users[name]
      != null && has(variables.users[name].password) && variables.users[name].password
      != null && variables.users[name].password != '''')'
    name: withPassword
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
    app.kubernetes.io/component: admission
    app.kubernetes.io/name: mintonce
  name: mintonce-password-warning
spec:
  paramRef:
    parameterNotFoundAction: Allow
    selector: {}
  policyName: mintonce-password-warning
  validationActions:
  - Warn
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
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  annotations:
    cert-manager.io/inject-ca-from: mintonce/mintonce-apiserver
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
    credentials.cozystack.io/stage: apiservice
  name: v1alpha1.credentials.cozystack.io
spec:
  group: credentials.cozystack.io
  groupPriorityMinimum: 1000
  service:
    name: mintonce-apiserver
    namespace: mintonce
    port: 443
  version: v1alpha1
  versionPriority: 15
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver
  namespace: mintonce
spec:
  dnsNames:
  - mintonce-apiserver.mintonce.svc
  - mintonce-admission.mintonce.svc
  duration: 2160h
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: mintonce-apiserver-ca
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  renewBefore: 720h
  secretName: mintonce-apiserver-tls
  usages:
  - digital signature
  - server auth
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver-ca
  namespace: mintonce
spec:
  commonName: mintonce-apiserver-ca
  duration: 87600h
  isCA: true
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: mintonce-self-signed
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
    size: 256
  renewBefore: 8760h
  secretName: mintonce-apiserver-ca
  usages:
  - cert sign
  - crl sign
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver-ca
  namespace: mintonce
spec:
  ca:
    secretName: mintonce-apiserver-ca
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-self-signed
  namespace: mintonce
spec:
  selfSigned: {}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
  name: mintonce-apiserver
  namespace: mintonce
spec:
  egress:
  - ports:
    - port: 443
      protocol: TCP
    - port: 6443
      protocol: TCP
    - port: 8443
      protocol: TCP
    - port: 16443
      protocol: TCP
  - ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
    - ipBlock:
        cidr: 169.254.20.10/32
  - ports:
    - port: 5353
      protocol: UDP
    - port: 5353
      protocol: TCP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: openshift-dns
  ingress:
  - ports:
    - port: https
      protocol: TCP
  - ports:
    - port: admission
      protocol: TCP
  - from:
    - namespaceSelector:
        matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values:
          - monitoring
          - cozy-monitoring
    ports:
    - port: metrics
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: apiserver
      app.kubernetes.io/name: mintonce
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: sweep
    app.kubernetes.io/name: mintonce
  name: mintonce-sweep
  namespace: mintonce
spec:
  egress:
  - ports:
    - port: 443
      protocol: TCP
    - port: 6443
      protocol: TCP
    - port: 8443
      protocol: TCP
    - port: 16443
      protocol: TCP
  - ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
    - ipBlock:
        cidr: 169.254.20.10/32
  - ports:
    - port: 5353
      protocol: UDP
    - port: 5353
      protocol: TCP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: openshift-dns
  podSelector:
    matchLabels:
      app.kubernetes.io/component: sweep
      app.kubernetes.io/name: mintonce
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  annotations:
    cert-manager.io/inject-ca-from: mintonce/mintonce-apiserver
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
    credentials.cozystack.io/stage: webhooks
  name: mintonce
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: mintonce-admission
      namespace: mintonce
      path: /admission/mutate
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: '!has(object.metadata.deletionTimestamp)'
    name: is-not-being-deleted
  - expression: oldObject == null || object.?spec.?values.orValue({}) != oldObject.?spec.?values.orValue({})
    name: changes-values
  name: values.mutate.credentials.cozystack.io
  objectSelector:
    matchExpressions:
    - key: apps.cozystack.io/application.kind
      operator: In
      values:
      - Postgres
      - MariaDB
      - ClickHouse
      - Redis
  reinvocationPolicy: IfNeeded
  rules:
  - apiGroups:
    - helm.toolkit.fluxcd.io
    apiVersions:
    - '*'
    operations:
    - CREATE
    - UPDATE
    resources:
    - helmreleases
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: 10
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: mintonce-admission
      namespace: mintonce
      path: /admission/mutate
      port: 443
  failurePolicy: Ignore
  matchConditions:
  - expression: '!has(object.metadata.deletionTimestamp)'
    name: is-not-being-deleted
  - expression: object.?spec.?values.orValue({}) == oldObject.?spec.?values.orValue({})
    name: keeps-values
  name: other.mutate.credentials.cozystack.io
  objectSelector:
    matchExpressions:
    - key: apps.cozystack.io/application.kind
      operator: In
      values:
      - Postgres
      - MariaDB
      - ClickHouse
      - Redis
  reinvocationPolicy: IfNeeded
  rules:
  - apiGroups:
    - helm.toolkit.fluxcd.io
    apiVersions:
    - '*'
    operations:
    - UPDATE
    resources:
    - helmreleases
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: 10
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  annotations:
    cert-manager.io/inject-ca-from: mintonce/mintonce-apiserver
  labels:
    app.kubernetes.io/component: apiserver
    app.kubernetes.io/name: mintonce
    credentials.cozystack.io/stage: webhooks
  name: mintonce
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: mintonce-admission
      namespace: mintonce
      path: /admission/validate
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: '!has(object.metadata.deletionTimestamp)'
    name: is-not-being-deleted
  - expression: oldObject == null || object.?spec.?values.orValue({}) != oldObject.?spec.?values.orValue({})
    name: changes-values
  name: values.validate.credentials.cozystack.io
  objectSelector:
    matchExpressions:
    - key: apps.cozystack.io/application.kind
      operator: In
      values:
      - Postgres
      - MariaDB
      - ClickHouse
      - Redis
  rules:
  - apiGroups:
    - helm.toolkit.fluxcd.io
    apiVersions:
    - '*'
    operations:
    - CREATE
    - UPDATE
    resources:
    - helmreleases
    scope: Namespaced
  sideEffects: NoneOnDryRun
  timeoutSeconds: 10
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: mintonce-admission
      namespace: mintonce
      path: /admission/validate
      port: 443
  failurePolicy: Ignore
  matchConditions:
  - expression: '!has(object.metadata.deletionTimestamp)'
    name: is-not-being-deleted
  - expression: object.?spec.?values.orValue({}) == oldObject.?spec.?values.orValue({})
    name: keeps-values
  name: other.validate.credentials.cozystack.io
  objectSelector:
    matchExpressions:
    - key: apps.cozystack.io/application.kind
      operator: In
      values:
      - Postgres
      - MariaDB
      - ClickHouse
      - Redis
  rules:
  - apiGroups:
    - helm.toolkit.fluxcd.io
    apiVersions:
    - '*'
    operations:
    - UPDATE
    resources:
    - helmreleases
    scope: Namespaced
  sideEffects: NoneOnDryRun
  timeoutSeconds: 10
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: mintonce-admission
      namespace: mintonce
      path: /admission/validate
      port: 443
  failurePolicy: Ignore
  name: delete.validate.credentials.cozystack.io
  objectSelector:
    matchExpressions:
    - key: apps.cozystack.io/application.kind
      operator: In
      values:
      - Postgres
      - MariaDB
      - ClickHouse
      - Redis
  rules:
  - apiGroups:
    - helm.toolkit.fluxcd.io
    apiVersions:
    - '*'
    operations:
    - DELETE
    resources:
    - helmreleases
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: 10
