# Generated from deploy/standalone and deploy/standalone/credential-templates by "npm run chart". Do not edit.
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
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:ca
  namespace: mintonce
rules:
- apiGroups:
  - ""
  resourceNames:
  - mintonce-ca
  resources:
  - secrets
  verbs:
  - get
  - update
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
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
- apiGroups:
  - cozystack.io
  resources:
  - credentialtemplates/finalizers
  verbs:
  - update
- apiGroups:
  - helm.toolkit.fluxcd.io
  resources:
  - helmreleases
  verbs:
  - get
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:apiservice-ca
rules:
- apiGroups:
  - apiregistration.k8s.io
  resourceNames:
  - v1alpha1.credentials.cozystack.io
  resources:
  - apiservices
  verbs:
  - get
  - patch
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
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce:ca
  namespace: mintonce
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
    app.kubernetes.io/name: mintonce
  name: mintonce:apiservice-ca
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:apiservice-ca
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
kind: Secret
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce-ca
  namespace: mintonce
type: Opaque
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
        - name: MINTONCE_TLS_DNS_NAMES
          value: mintonce-apiserver.mintonce.svc
        - name: MINTONCE_TLS_CA_SECRET
          value: mintonce/mintonce-ca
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
          readOnly: false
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
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: tls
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
    app.kubernetes.io/name: mintonce
  name: mintonce-ca-bundle
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce'
    name: mint-service-only
  matchConstraints:
    resourceRules:
    - apiGroups:
      - apiregistration.k8s.io
      - admissionregistration.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - apiservices
      - validatingwebhookconfigurations
      - mutatingwebhookconfigurations
  validations:
  - expression: size(variables.after) == size(variables.before) && variables.after.all(a,
      variables.before.exists(b, a.?clientConfig.?service == b.?clientConfig.?service
      && a.?clientConfig.?url == b.?clientConfig.?url && [a, b].all(side, side.all(field,
      field in ['caBundle', 'clientConfig'] || (field in a && field in b && a[field]
      == b[field])))))
    message: mintonce may change only caBundle
  variables:
  - expression: 'has(object.spec) ? [object.spec] : object.webhooks'
    name: after
  - expression: 'has(oldObject.spec) ? [oldObject.spec] : oldObject.webhooks'
    name: before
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
  name: mintonce-ca-bundle
spec:
  policyName: mintonce-ca-bundle
  validationActions:
  - Deny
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
