# Generated from knative/logins by "npm run chart". Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: logins.delivery.credentials.cozystack.io
spec:
  group: delivery.credentials.cozystack.io
  names:
    kind: Login
    plural: logins
    singular: login
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.active.name
      name: Credential
      type: string
    - jsonPath: .status.lastRotationTime
      name: Last rotation
      type: date
    - jsonPath: .status.nextRotationTime
      name: Next rotation
      type: string
    - jsonPath: .status.waitingFor
      name: Waiting for
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Rotatable")].status
      name: Rotatable
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Degraded")].reason
      name: Degraded
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A Login delivers a working password to an application's Secret
          and rotates it. Its name is limited to 63 characters because it is used
          as a label value. See docs/applications/logins-and-rotation.md.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: The accounts, the target Secret and the rotation settings.
            properties:
              credentials:
                description: The accounts whose passwords the Login delivers. Each
                  account Secret must reference this Login in the `credentials.cozystack.io/deliver-to`
                  annotation.
                properties:
                  names:
                    description: One Credential, or two that alternate. Zero-downtime
                      rotation requires two. If neither is in use yet, the first one
                      is delivered first. The name of a Credential is the name of
                      its account Secret without the `.account` suffix.
                    items:
                      maxLength: 245
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                      x-kubernetes-validations:
                      - message: the namespace belongs in spec.credentials.namespace
                        rule: '!self.contains(''/'')'
                      - message: must name a Credential, not its Secret. Leave out
                          .account
                        rule: '!self.endsWith(''.account'')'
                    maxItems: 2
                    minItems: 1
                    type: array
                    x-kubernetes-validations:
                    - message: must be two different Credentials
                      rule: self.size() < 2 || self[0] != self[1]
                  namespace:
                    description: The namespace of the Credentials. Defaults to the
                      namespace of the Login.
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - names
                type: object
              overlapSeconds:
                description: 'With `restart: false`, how long the old password remains
                  valid. Defaults to 300. The maximum is 30 days.'
                maximum: 2592000
                minimum: 0
                type: integer
              readyDuringOverlap:
                description: 'If true, a Login with `restart: false` becomes ready
                  as soon as the Secret contains the new password.'
                type: boolean
              restart:
                description: Whether the controller restarts the workloads that reference
                  the Secret. Defaults to true. It restarts Deployments, StatefulSets
                  and DaemonSets by setting the `login.credentials.cozystack.io/LOGIN`
                  annotation on their pod templates, where `LOGIN` is the name of
                  the Login. It restarts Argo Rollouts by setting `spec.restartAt`.
                  See docs/applications/logins-and-rotation.md#rotation-without-restarts.
                type: boolean
              rotation:
                description: The rotation settings. If this field is not set, the
                  Login delivers one password and keeps it.
                properties:
                  request:
                    description: Change this value to rotate immediately, even while
                      the schedule is suspended. Removing it does not trigger a rotation.
                      Quote numbers with more than 15 digits to prevent rounding.
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: must have at most 128 characters
                      rule: type(self) == int || self.size() <= 128
                  schedule:
                    description: 'The rotation schedule in CronJob format: five fields,
                      or a macro such as `@monthly`. If several scheduled times are
                      missed, the Login rotates once. A step must not exceed the range
                      of its field. For example, `*/90` for days is rejected, because
                      it looks quarterly but a CronJob would run it every month.'
                    maxLength: 256
                    type: string
                    x-kubernetes-validations:
                    - message: must have five fields, such as "0 3 1 * *", or be a
                        macro such as @monthly. L, W, @every and CRON_TZ are not supported;
                        a time zone belongs in timeZone
                      rule: self.trim().matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[-0-9*?,/]+(
                        +[-0-9*?,/]+){2}( +[-0-9A-Za-z*?,/]+){2})$')
                  sessionTimeoutSeconds:
                    description: How long a rotation waits for the sessions of the
                      old account to close, after the old pods have stopped or the
                      overlap has ended. The controller then revokes the old password,
                      which terminates those sessions. This locks out a client that
                      does not reread the Secret, such as Debezium. By default, the
                      rotation waits indefinitely. The maximum is 30 days. It applies
                      only to the accounts of an AccountSet, and not with `dualPassword`.
                      See docs/applications/rotation-problems.md#limiting-the-wait-for-sessions.
                    maximum: 2592000
                    minimum: 1
                    type: integer
                  skipChecks:
                    description: If true, the controller rotates without checking
                      whether the rotation can finish, and omits the `Rotatable` condition
                      and its warnings. See docs/applications/rotation-problems.md.
                    type: boolean
                  suspend:
                    description: If true, the schedule is suspended. Requested rotations
                      still run. If a scheduled time passes during the suspension,
                      the Login rotates once when it is resumed.
                    type: boolean
                  timeZone:
                    description: The time zone of the schedule, such as `Europe/Berlin`.
                      Defaults to UTC.
                    maxLength: 64
                    type: string
                type: object
                x-kubernetes-validations:
                - message: timeZone needs a schedule
                  rule: '!has(self.timeZone) || has(self.schedule)'
              secret:
                description: The Secret that the application reads. It always contains
                  the keys `username` and `password`. If the account has an address,
                  it also contains `host`, `port`, `dbname`, `uri` and `jdbc-uri`.
                  If the account has a CA, it is stored in `ca.crt`.
                properties:
                  annotations:
                    additionalProperties:
                      maxLength: 4096
                      type: string
                    description: Annotations for the Secret. Keys under `credentials.cozystack.io`
                      are reserved and rejected.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: keys under credentials.cozystack.io belong to mintonce
                      rule: self.all(key, !key.matches('^(\\w+\\.)?credentials\\.cozystack\\.io/'))
                  caFile:
                    description: The path at which the application's pods mount the
                      `ca.crt` key. If the TLS mode of the account verifies the certificate,
                      the `uri` and `jdbc-uri` keys reference this file. See docs/databases/tls-for-clients.md.
                    maxLength: 256
                    type: string
                    x-kubernetes-validations:
                    - message: must be an absolute path, in letters, digits, "/",
                        "-", "_" and "."
                      rule: self.matches('^/[-./\\w]+$')
                  data:
                    additionalProperties:
                      maxLength: 8192
                      type: string
                      x-kubernetes-validations:
                      - message: '{rawUsername}, {username}, {password}, {host}, {port}
                          and {dbname} are the only placeholders'
                        rule: '!self.replace(''{username}'', ''x'').replace(''{rawUsername}'',
                          ''x'').replace(''{password}'', ''x'').replace(''{host}'',
                          ''x'').replace(''{port}'', ''x'').replace(''{dbname}'',
                          ''x'').matches(''[{] *[-.\\w]+ *[}]'')'
                      - message: write a placeholder without "$"
                        rule: '!self.matches(''[$][{](username|rawUsername|password|host|port|dbname)[}]'')'
                    description: 'Additional keys for the Secret. In their values,
                      the controller replaces `{username}` and `{password}`, as well
                      as `{host}`, `{port}` and `{dbname}` from the account address.
                      Within a longer value, replacements are percent-encoded to keep
                      URIs valid, and an IPv6 host is enclosed in brackets. A placeholder
                      that is the entire value is not encoded. `{rawUsername}` is
                      the username without any encoding or escaping, for files such
                      as `pg_service.conf`. This is not a template language: any other
                      word in braces, such as `{user}`, is rejected. All other braces
                      are literal text, which allows JSON values.'
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: the keys username and password are always written.
                        Leave them out
                      rule: '!(''username'' in self) && !(''password'' in self)'
                    - message: a key may contain only letters, digits, "-", "_" and
                        "."
                      rule: self.all(key, key.matches('^[-._a-zA-Z0-9]{1,253}$') &&
                        key != '.' && !key.startsWith('..'))
                  labels:
                    additionalProperties:
                      maxLength: 4096
                      type: string
                    description: Labels for the Secret. Keys under `credentials.cozystack.io`
                      are reserved and rejected.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: keys under credentials.cozystack.io belong to mintonce
                      rule: self.all(key, !key.matches('^(\\w+\\.)?credentials\\.cozystack\\.io/'))
                  name:
                    description: The name of the Secret. Defaults to the name of the
                      Login. It cannot be changed after the first delivery, because
                      pods may still use that Secret.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                  type:
                    description: 'The type of the Secret: `Opaque` (the default),
                      `kubernetes.io/basic-auth` or `servicebinding.io/TYPE`. The
                      last type also adds the `type` key that the Service Binding
                      specification requires.'
                    maxLength: 253
                    pattern: ^(Opaque|kubernetes\.io/basic-auth|servicebinding\.io/[-\w.]+)$
                    type: string
                type: object
              settleSeconds:
                description: How many seconds the controller waits between minting
                  a password and writing the Secret, if the engine does not report
                  when the password is applied. Defaults to 10. See docs/mint-service/accounts-and-engines.md.
                maximum: 3600
                minimum: 0
                type: integer
              standbyLagSeconds:
                description: An additional delay between the engine applying the new
                  password and the controller writing the Secret, which gives a standby
                  time to catch up. Defaults to 0. See docs/applications/rotation-problems.md#the-application-connects-to-a-lagging-standby.
                maximum: 3600
                minimum: 0
                type: integer
            required:
            - credentials
            type: object
            x-kubernetes-validations:
            - message: 'overlapSeconds needs restart: false. Otherwise, the old password
                is revoked when its last pod terminates'
              rule: '!has(self.overlapSeconds) || !self.?restart.orValue(true)'
            - message: 'readyDuringOverlap needs restart: false'
              rule: '!self.?readyDuringOverlap.orValue(false) || !self.?restart.orValue(true)'
          status:
            default:
              observedGeneration: -1
            description: The delivered password and the progress of any rotation.
              `retiring`, `claim` and `delivering` are present only during a delivery
              or rotation. They allow the controller to resume after a crash or the
              loss of the Secret.
            properties:
              active:
                description: The most recently delivered password.
                properties:
                  id:
                    description: The ID of the password, which was `status.password.id`
                      of the Credential at the time of delivery. It is not secret.
                    type: string
                  name:
                    description: The name of its Credential.
                    type: string
                  namespace:
                    description: The namespace of its Credential.
                    type: string
                  revision:
                    description: The number of deliveries so far.
                    type: integer
                required:
                - namespace
                - name
                - id
                - revision
                type: object
              claim:
                description: The Credential that a controller is about to mint before
                  the Secret first exists. The claim prevents a second controller
                  from minting it too.
                properties:
                  helper:
                    description: The controller process that made the claim.
                    type: string
                  name:
                    description: The name of the Credential.
                    type: string
                  namespace:
                    description: The namespace of the Credential.
                    type: string
                required:
                - namespace
                - name
                - helper
                type: object
              conditions:
                description: The state of the Login and of its next rotation.
                items:
                  properties:
                    lastTransitionTime:
                      description: The time at which the `status` of the condition
                        last changed.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation, including any action
                        to take.
                      type: string
                    observedGeneration:
                      description: The `metadata.generation` that the condition describes.
                      format: int64
                      type: integer
                    reason:
                      description: A machine-readable reason, such as `Delivered`
                        or `WaitingForPods`. See docs/reference/login.md#conditions.
                      type: string
                    status:
                      description: The status of the condition.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: '`Ready`, `Stalled`, `Rotatable` or `Degraded`.
                        See docs/reference/login.md#conditions.'
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              delivering:
                description: The passwords that the controller is about to write to
                  the Secret. This record allows it to revoke them even if the Secret
                  is lost.
                items:
                  properties:
                    id:
                      description: The ID of the password, as in `status.password.id`
                        of the Credential.
                      type: string
                    name:
                      description: The name of the Credential.
                      type: string
                    namespace:
                      description: The namespace of the Credential.
                      type: string
                  required:
                  - namespace
                  - name
                  - id
                  type: object
                type: array
              hasLockedOutPods:
                description: True if the controller is waiting for old pods, and some
                  of them have a password that no longer works. The `Degraded` condition
                  reports this only if their replacement stalls.
                type: boolean
              lastRotationTime:
                description: The time of the last delivery.
                format: date-time
                type: string
              nextRotationTime:
                description: The time of the next scheduled rotation.
                format: date-time
                type: string
              observedGeneration:
                description: The `metadata.generation` that this status describes,
                  or -1 if the controller has not yet reconciled the Login.
                format: int64
                type: integer
              observedRequest:
                description: The last `spec.rotation.request` that the controller
                  observed. A request that follows a revocation of the active password
                  appears only once the controller has served it, or a later revocation
                  has overruled it.
                type: string
              restarts:
                description: The workloads that have yet to serve with the new password
                  for 30 seconds, whoever restarts them. At most 30 are listed.
                items:
                  properties:
                    hasReadyPod:
                      description: Whether it has a ready pod now.
                      type: boolean
                    wasServing:
                      description: If false, the workload is not reported as down.
                        The controller sets it to true in every entry that it adds.
                      type: boolean
                    workload:
                      description: The workload, such as `deployment/orders`.
                      type: string
                  required:
                  - workload
                  - wasServing
                  - hasReadyPod
                  type: object
                type: array
              retiring:
                description: The old passwords that the controller still has to revoke.
                  If one of them has been replaced, the newer password is not revoked.
                items:
                  properties:
                    id:
                      description: The ID of the password, as in `status.password.id`
                        of the Credential.
                      type: string
                    name:
                      description: The name of the Credential.
                      type: string
                    namespace:
                      description: The namespace of the Credential.
                      type: string
                  required:
                  - namespace
                  - name
                  - id
                  type: object
                type: array
              waitingFor:
                description: The object that the controller is waiting for, such as
                  `pod/orders-1`.
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name of a Login must have at most 63 characters, because it
            becomes a label
          rule: self.metadata.name.size() <= 63
        - message: the name of the Secret (spec.secret.name, or else the Login's)
            must not end with .account
          rule: '!self.spec.?secret.?name.orValue(self.metadata.name).endsWith(''.account'')'
        - message: spec.secret.name cannot change after the first delivery, because
            pods may still read that Secret. Create another Login
          rule: '!oldSelf.?status.?active.hasValue() || self.spec.?secret.?name.orValue(self.metadata.name)
            in [oldSelf.spec.?secret.?name.orValue(self.metadata.name)]'
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce:logins:accounts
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
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce:logins:applications
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - logins
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - logins/status
  verbs:
  - update
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
  verbs:
  - list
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
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
  - watch
- apiGroups:
  - apps
  resources:
  - deployments
  - statefulsets
  - daemonsets
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
- apiGroups:
  - batch
  resources:
  - cronjobs
  verbs:
  - list
  - watch
- apiGroups:
  - argoproj.io
  resources:
  - rollouts
  verbs:
  - list
  - patch
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
  name: mintonce:logins:edit
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - logins
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
  - deletecollection
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: mintonce:logins:view
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - logins
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce:logins:accounts
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:logins:accounts
subjects:
- kind: ServiceAccount
  name: mintonce-logins
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce:logins:applications
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:logins:applications
subjects:
- kind: ServiceAccount
  name: mintonce-logins
  namespace: mintonce
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins
  namespace: mintonce
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: logins
      app.kubernetes.io/name: mintonce
  template:
    metadata:
      labels:
        app.kubernetes.io/component: logins
        app.kubernetes.io/name: mintonce
    spec:
      containers:
      - args:
        - --port=9090
        - --server=http://mintonce.mintonce.svc.cluster.local
        - --token-file=/var/run/secrets/mintonce/token
        command:
        - node
        - dist/cli.js
        - deliver
        image: ghcr.io/mintonce/mintonce:0.13.0
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 10
          timeoutSeconds: 3
        name: mintonce
        ports:
        - containerPort: 9090
          name: metrics
        readinessProbe:
          httpGet:
            path: /readyz
            port: metrics
          periodSeconds: 2
          timeoutSeconds: 3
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
        startupProbe:
          failureThreshold: 60
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 1
          timeoutSeconds: 2
        volumeMounts:
        - mountPath: /var/run/secrets/mintonce
          name: token
          readOnly: true
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: mintonce-logins
      volumes:
      - name: token
        projected:
          sources:
          - serviceAccountToken:
              audience: mintonce
              path: token
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-rollouts
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-logins'
    name: login-controller-only
  matchConstraints:
    resourceRules:
    - apiGroups:
      - argoproj.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - rollouts
  validations:
  - expression: variables.levels.all(level, [level[0], level[1]].all(side, side.all(field,
      field in level[2] || (field in level[0] && field in level[1] && level[0][field]
      == level[1][field]))))
    message: the Login controller may change only spec.restartAt of a Rollout
  variables:
  - expression: '[[dyn(oldObject.metadata), dyn(object.metadata), dyn([''generation'',
      ''managedFields''])], [dyn(oldObject.spec), dyn(object.spec), dyn([''restartAt''])]]'
    name: levels
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-secrets
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-logins'
    name: login-controller-only
  matchConstraints:
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      resources:
      - secrets
  validations:
  - expression: variables.login != '' && (oldObject == null || oldObject.metadata.?labels[?'delivery.credentials.cozystack.io/login'].orValue('')
      == variables.login)
    message: the Login controller may write only Secrets with the label delivery.credentials.cozystack.io/login,
      and may not add or change it
  - expression: object.type in ['Opaque', 'kubernetes.io/basic-auth'] || object.type.startsWith('servicebinding.io/')
    message: the Login controller may write only Secrets of type Opaque, kubernetes.io/basic-auth
      or servicebinding.io/*
  - expression: '!object.metadata.name.endsWith(''.account'') && !object.metadata.?labels[?''credentials.cozystack.io/account''].hasValue()'
    message: the Login controller may not write an account Secret
  variables:
  - expression: object.metadata.?labels[?'delivery.credentials.cozystack.io/login'].orValue('')
    name: login
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-workloads
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-logins'
    name: login-controller-only
  matchConstraints:
    resourceRules:
    - apiGroups:
      - apps
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - deployments
      - statefulsets
      - daemonsets
  validations:
  - expression: variables.levels.all(level, [level[0], level[1]].all(side, side.all(field,
      field in level[2] || (field in level[0] && field in level[1] && level[0][field]
      == level[1][field])))) && variables.before.all(key, key in variables.after)
      && variables.after.all(key, key.startsWith('login.credentials.cozystack.io/')
      || (key in variables.before && variables.before[key] == variables.after[key]))
    message: the Login controller may change only the pod template's annotations login.credentials.cozystack.io/*
  variables:
  - expression: '[[dyn(oldObject.metadata), dyn(object.metadata), dyn([''generation'',
      ''managedFields'', ''annotations''])], [dyn(oldObject.metadata.?annotations.orValue({})),
      dyn(object.metadata.?annotations.orValue({})), dyn([''deprecated.daemonset.template.generation''])],
      [dyn(oldObject.spec), dyn(object.spec), dyn([''template''])], [dyn(oldObject.spec.template),
      dyn(object.spec.template), dyn([''metadata''])], [dyn(oldObject.spec.template.metadata),
      dyn(object.spec.template.metadata), dyn([''annotations''])]]'
    name: levels
  - expression: oldObject.spec.template.metadata.?annotations.orValue({})
    name: before
  - expression: object.spec.template.metadata.?annotations.orValue({})
    name: after
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-rollouts
spec:
  policyName: mintonce-logins-rollouts
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-secrets
spec:
  policyName: mintonce-logins-secrets
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-workloads
spec:
  policyName: mintonce-logins-workloads
  validationActions:
  - Deny
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins
  namespace: mintonce
spec:
  ingress:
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
      app.kubernetes.io/component: logins
      app.kubernetes.io/name: mintonce
  policyTypes:
  - Ingress
