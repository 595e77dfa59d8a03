# `mintonce check` also applies these rules. If you add a `pattern`, add its error message to
# cli/shared/manifests/crd/patterns.ts.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: logins.delivery.credentials.cozystack.io
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
  # Deleting the definition would delete every Login. Argo CD never prunes a CRD.
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: delivery.credentials.cozystack.io
  scope: Namespaced
  names:
    kind: Login
    plural: logins
    singular: login
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Credential, type: string, jsonPath: .status.active.name}
        - {name: Last rotation, type: date, jsonPath: .status.lastRotationTime}
        # kubectl cannot show a date in the future.
        - {name: Next rotation, type: string, jsonPath: .status.nextRotationTime}
        - {name: Waiting for, type: string, jsonPath: .status.waitingFor}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
        - {name: Rotatable, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Rotatable")].status'}
        - {name: Degraded, type: string, jsonPath: '.status.conditions[?(@.type=="Degraded")].reason'}
      schema:
        openAPIV3Schema:
          description: >-
            A Login delivers a working password to an application's Secret and rotates it. Its name is limited to 63 characters
            because it is used as a label value. See docs/applications/logins-and-rotation.md.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 63
              message: the name of a Login must have at most 63 characters, because it becomes a label
            - rule: "!self.spec.?secret.?name.orValue(self.metadata.name).endsWith('.account')"
              message: the name of the Secret (spec.secret.name, or else the Login's) must not end with .account
            # With "==", the API server cannot estimate the cost and rejects the rule.
            - rule: >-
                !oldSelf.?status.?active.hasValue() || self.spec.?secret.?name.orValue(self.metadata.name)
                in [oldSelf.spec.?secret.?name.orValue(self.metadata.name)]
              message: spec.secret.name cannot change after the first delivery, because pods may still read that Secret. Create another Login
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The accounts, the target Secret and the rotation settings.
              type: object
              required: [credentials]
              x-kubernetes-validations:
                - rule: "!has(self.overlapSeconds) || !self.?restart.orValue(true)"
                  message: "overlapSeconds needs restart: false. Otherwise, the old password is revoked when its last pod terminates"
                - rule: "!self.?readyDuringOverlap.orValue(false) || !self.?restart.orValue(true)"
                  message: "readyDuringOverlap needs restart: false"
              properties:
                credentials:
                  description: >-
                    The accounts whose passwords the Login delivers. Each account Secret must reference this Login in the
                    `credentials.cozystack.io/deliver-to` annotation.
                  type: object
                  required: [names]
                  properties:
                    namespace:
                      description: The namespace of the Credentials. Defaults to the namespace of the Login.
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    names:
                      description: >-
                        One Credential, or two that alternate. Zero-downtime rotation requires two. If neither is in use yet, the
                        first one is delivered first. The name of a Credential is the name of its account Secret without the
                        `.account` suffix.
                      type: array
                      minItems: 1
                      maxItems: 2
                      x-kubernetes-validations:
                        - rule: self.size() < 2 || self[0] != self[1]
                          message: must be two different Credentials
                      items:
                        type: string
                        maxLength: 245
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        x-kubernetes-validations:
                          - rule: "!self.contains('/')"
                            message: the namespace belongs in spec.credentials.namespace
                          - rule: "!self.endsWith('.account')"
                            message: must name a Credential, not its Secret. Leave out .account
                secret:
                  description: >-
                    The Secret that the application reads. It always contains the keys `username` and `password`. If the account
                    has an address, it also contains `host`, `port`, `dbname`, `uri` and `jdbc-uri`. If the account has a CA, it
                    is stored in `ca.crt`.
                  type: object
                  properties:
                    name:
                      description: >-
                        The name of the Secret. Defaults to the name of the Login. It cannot be changed after the first delivery,
                        because pods may still use that Secret.
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type:
                      description: >-
                        The type of the Secret: `Opaque` (the default), `kubernetes.io/basic-auth` or `servicebinding.io/TYPE`.
                        The last type also adds the `type` key that the Service Binding specification requires.
                      type: string
                      maxLength: 253
                      pattern: ^(Opaque|kubernetes\.io/basic-auth|servicebinding\.io/[-\w.]+)$
                    labels:
                      description: Labels for the Secret. Keys under `credentials.cozystack.io` are reserved and rejected.
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations: &notOurs
                        - rule: self.all(key, !key.matches('^(\\w+\\.)?credentials\\.cozystack\\.io/'))
                          message: keys under credentials.cozystack.io belong to mintonce
                    annotations:
                      description: Annotations for the Secret. Keys under `credentials.cozystack.io` are reserved and rejected.
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations: *notOurs
                    data:
                      description: >-
                        Additional keys for the Secret. In their values, the controller replaces `{username}` and `{password}`, as
                        well as `{host}`, `{port}` and `{dbname}` from the account address. Within a longer value, replacements
                        are percent-encoded to keep URIs valid, and an IPv6 host is enclosed in brackets. A placeholder that is
                        the entire value is not encoded. `{rawUsername}` is the username without any encoding or escaping, for
                        files such as `pg_service.conf`. This is not a template language: any other word in braces, such as
                        `{user}`, is rejected. All other braces are literal text, which allows JSON values.
                      type: object
                      maxProperties: 32
                      x-kubernetes-validations:
                        - rule: "!('username' in self) && !('password' in self)"
                          message: the keys username and password are always written. Leave them out
                        - rule: self.all(key, key.matches('^[-._a-zA-Z0-9]{1,253}$') && key != '.' && !key.startsWith('..'))
                          message: a key may contain only letters, digits, "-", "_" and "."
                      additionalProperties:
                        type: string
                        maxLength: 8192
                        x-kubernetes-validations:
                          - rule: "!self.replace('{username}', 'x').replace('{rawUsername}', 'x').replace('{password}', 'x').replace('{host}', 'x').replace('{port}', 'x').replace('{dbname}', 'x').matches('[{] *[-.\\\\w]+ *[}]')"
                            message: "{rawUsername}, {username}, {password}, {host}, {port} and {dbname} are the only placeholders"
                          - rule: "!self.matches('[$][{](username|rawUsername|password|host|port|dbname)[}]')"
                            message: write a placeholder without "$"
                    caFile:
                      description: >-
                        The path at which the application's pods mount the `ca.crt` key. If the TLS mode of the account verifies
                        the certificate, the `uri` and `jdbc-uri` keys reference this file. See docs/databases/tls-for-clients.md.
                      type: string
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self.matches('^/[-./\\w]+$')
                          message: must be an absolute path, in letters, digits, "/", "-", "_" and "."
                rotation:
                  description: The rotation settings. If this field is not set, the Login delivers one password and keeps it.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.timeZone) || has(self.schedule)"
                      message: timeZone needs a schedule
                  properties:
                    schedule:
                      description: >-
                        The rotation schedule in CronJob format: five fields, or a macro such as `@monthly`. If several scheduled
                        times are missed, the Login rotates once. A step must not exceed the range of its field. For example,
                        `*/90` for days is rejected, because it looks quarterly but a CronJob would run it every month.
                      type: string
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: >-
                            self.trim().matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[-0-9*?,/]+( +[-0-9*?,/]+){2}( +[-0-9A-Za-z*?,/]+){2})$')
                          message: must have five fields, such as "0 3 1 * *", or be a macro such as @monthly. L, W, @every and CRON_TZ are not supported; a time zone belongs in timeZone
                    timeZone:
                      description: The time zone of the schedule, such as `Europe/Berlin`. Defaults to UTC.
                      type: string
                      maxLength: 64
                    suspend:
                      description: >-
                        If true, the schedule is suspended. Requested rotations still run. If a scheduled time passes during the
                        suspension, the Login rotates once when it is resumed.
                      type: boolean
                    request:
                      description: >-
                        Change this value to rotate immediately, even while the schedule is suspended. Removing it does not
                        trigger a rotation. Quote numbers with more than 15 digits to prevent rounding.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - rule: type(self) == int || self.size() <= 128
                          message: must have at most 128 characters
                    skipChecks:
                      description: >-
                        If true, the controller rotates without checking whether the rotation can finish, and omits the
                        `Rotatable` condition and its warnings. See docs/applications/rotation-problems.md.
                      type: boolean
                    sessionTimeoutSeconds:
                      description: >-
                        How long a rotation waits for the sessions of the old account to close, after the old pods have stopped or
                        the overlap has ended. The controller then revokes the old password, which terminates those sessions. This
                        locks out a client that does not reread the Secret, such as Debezium. By default, the rotation waits
                        indefinitely. The maximum is 30 days. It applies only to the accounts of an AccountSet, and not with
                        `dualPassword`. See docs/applications/rotation-problems.md#limiting-the-wait-for-sessions.
                      type: integer
                      minimum: 1
                      maximum: 2592000
                restart:
                  description: >-
                    Whether the controller restarts the workloads that reference the Secret. Defaults to true. It restarts
                    Deployments, StatefulSets and DaemonSets by setting the `login.credentials.cozystack.io/LOGIN` annotation on
                    their pod templates, where `LOGIN` is the name of the Login. It restarts Argo Rollouts by setting
                    `spec.restartAt`. See docs/applications/logins-and-rotation.md#rotation-without-restarts.
                  type: boolean
                overlapSeconds:
                  description: >-
                    With `restart: false`, how long the old password remains valid. Defaults to 300. The maximum is 30 days.
                  type: integer
                  minimum: 0
                  maximum: 2592000
                settleSeconds:
                  description: >-
                    How many seconds the controller waits between minting a password and writing the Secret, if the engine does
                    not report when the password is applied. Defaults to 10. See docs/mint-service/accounts-and-engines.md.
                  type: integer
                  minimum: 0
                  maximum: 3600
                readyDuringOverlap:
                  description: >-
                    If true, a Login with `restart: false` becomes ready as soon as the Secret contains the new password.
                  type: boolean
                standbyLagSeconds:
                  description: >-
                    An additional delay between the engine applying the new password and the controller writing the Secret, which
                    gives a standby time to catch up. Defaults to 0. See docs/applications/rotation-problems.md#the-application-connects-to-a-lagging-standby.
                  type: integer
                  minimum: 0
                  maximum: 3600
            status:
              description: >-
                The delivered password and the progress of any rotation. `retiring`, `claim` and `delivering` are present only
                during a delivery or rotation. They allow the controller to resume after a crash or the loss of the Secret.
              type: object
              # Without this default, GitOps tools would consider a Login that has no status to be ready.
              default: {observedGeneration: -1}
              properties:
                observedGeneration:
                  description: >-
                    The `metadata.generation` that this status describes, or -1 if the controller has not yet reconciled the
                    Login.
                  type: integer
                  format: int64
                active:
                  description: The most recently delivered password.
                  type: object
                  required: [namespace, name, id, revision]
                  properties:
                    namespace:
                      description: The namespace of its Credential.
                      type: string
                    name:
                      description: The name of its Credential.
                      type: string
                    id:
                      description: >-
                        The ID of the password, which was `status.password.id` of the Credential at the time of delivery. It is
                        not secret.
                      type: string
                    revision:
                      description: The number of deliveries so far.
                      type: integer
                retiring:
                  description: >-
                    The old passwords that the controller still has to revoke. If one of them has been replaced, the newer
                    password is not revoked.
                  type: array
                  items: &password
                    type: object
                    required: [namespace, name, id]
                    properties:
                      namespace:
                        description: The namespace of the Credential.
                        type: string
                      name:
                        description: The name of the Credential.
                        type: string
                      id:
                        description: The ID of the password, as in `status.password.id` of the Credential.
                        type: string
                claim:
                  description: >-
                    The Credential that a controller is about to mint before the Secret first exists. The claim prevents a second
                    controller from minting it too.
                  type: object
                  required: [namespace, name, helper]
                  properties:
                    namespace:
                      description: The namespace of the Credential.
                      type: string
                    name:
                      description: The name of the Credential.
                      type: string
                    helper:
                      description: The controller process that made the claim.
                      type: string
                delivering:
                  description: >-
                    The passwords that the controller is about to write to the Secret. This record allows it to revoke them even
                    if the Secret is lost.
                  type: array
                  items: *password
                restarts:
                  description: >-
                    The workloads that have yet to serve with the new password for 30 seconds, whoever restarts them. At most 30
                    are listed.
                  type: array
                  items:
                    type: object
                    required: [workload, wasServing, hasReadyPod]
                    properties:
                      workload:
                        description: The workload, such as `deployment/orders`.
                        type: string
                      wasServing:
                        description: If false, the workload is not reported as down. The controller sets it to true in every entry that it adds.
                        type: boolean
                      hasReadyPod:
                        description: Whether it has a ready pod now.
                        type: boolean
                observedRequest:
                  description: >-
                    The last `spec.rotation.request` that the controller observed. A request that follows a revocation of the
                    active password appears only once the controller has served it, or a later revocation has overruled it.
                  type: string
                lastRotationTime:
                  description: The time of the last delivery.
                  type: string
                  format: date-time
                nextRotationTime:
                  description: The time of the next scheduled rotation.
                  type: string
                  format: date-time
                waitingFor:
                  description: The object that the controller is waiting for, such as `pod/orders-1`.
                  type: string
                hasLockedOutPods:
                  description: >-
                    True if the controller is waiting for old pods, and some of them have a password that no longer works. The
                    `Degraded` condition reports this only if their replacement stalls.
                  type: boolean
                conditions:
                  description: The state of the Login and of its next rotation.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: >-
                          `Ready`, `Stalled`, `Rotatable` or `Degraded`. See docs/reference/login.md#conditions.
                        type: string
                      status:
                        description: The status of the condition.
                        type: string
                        enum: ["True", "False", Unknown]
                      reason:
                        description: >-
                          A machine-readable reason, such as `Delivered` or `WaitingForPods`. See
                          docs/reference/login.md#conditions.
                        type: string
                      message:
                        description: A human-readable explanation, including any action to take.
                        type: string
                      observedGeneration:
                        description: The `metadata.generation` that the condition describes.
                        type: integer
                        format: int64
                      lastTransitionTime:
                        description: The time at which the `status` of the condition last changed.
                        type: string
                        format: date-time
