# `mintonce check` applies these rules too. Give a new `pattern` its words in src/manifests/crd/patterns.ts.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: logins.delivery.credentials.cozystack.io
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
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
      schema:
        openAPIV3Schema:
          description: >-
            A Login puts a working password into a Secret for an application, and rotates it. Its name has at most 63 characters,
            because it becomes a label. See docs/logins.md.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 63
              message: the name of a Login must have at most 63 characters, because it becomes a label
            - rule: "!self.spec.?secret.?name.orValue(self.metadata.name).endsWith('.account')"
              message: the name of the Secret (spec.secret.name, or else the Login's) must not end with .account
            # With "==", the API server cannot estimate the cost, and refuses the rule.
            - rule: >-
                !oldSelf.?status.?active.hasValue() || self.spec.?secret.?name.orValue(self.metadata.name)
                in [oldSelf.spec.?secret.?name.orValue(self.metadata.name)]
              message: spec.secret.name cannot change after the first delivery, because pods may still read that Secret. Create another Login
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The accounts, the Secret that gets their password, and when and how it rotates.
              type: object
              required: [credentials]
              x-kubernetes-validations:
                - rule: "!has(self.overlapSeconds) || !self.?restart.orValue(true)"
                  message: "overlapSeconds needs restart: false. Otherwise the old password ends with its last pod"
                - rule: "!self.?readyDuringOverlap.orValue(false) || !self.?restart.orValue(true)"
                  message: "readyDuringOverlap needs restart: false"
              properties:
                credentials:
                  description: >-
                    The accounts whose passwords the Login delivers. The Secret of each must name this Login in the annotation
                    `credentials.cozystack.io/deliver-to`.
                  type: object
                  required: [names]
                  properties:
                    namespace:
                      description: The namespace of the Credentials. The default is the Login's.
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    names:
                      description: >-
                        One Credential, or two that take turns. Only two can rotate without a refused login. If neither is in use
                        yet, the first delivery takes the first one. A Credential has the name of its account's Secret, without
                        `.account`.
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
                    The Secret that the application reads. It always has the keys `username` and `password`. If the account has an
                    address, it also gets `host`, `port`, `dbname`, `uri` and `jdbc-uri`. If the account has a CA, that becomes
                    the key `ca.crt`.
                  type: object
                  properties:
                    name:
                      description: >-
                        The Secret's name. The default is the Login's. It cannot change after the first delivery, because pods may
                        still read that Secret.
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type:
                      description: >-
                        The Secret's type, which is `Opaque` (the default), `kubernetes.io/basic-auth` or
                        `servicebinding.io/TYPE`. The last also adds the key `type`, which the Service Binding specification
                        requires.
                      type: string
                      maxLength: 253
                      pattern: ^(Opaque|kubernetes\.io/basic-auth|servicebinding\.io/[-\w.]+)$
                    labels:
                      description: >-
                        Labels for the Secret. Keys under `credentials.cozystack.io` belong to mintonce, and are refused.
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations: &notOurs
                        - rule: self.all(key, !key.matches('^(\\w+\\.)?credentials\\.cozystack\\.io/'))
                          message: keys under credentials.cozystack.io belong to mintonce
                    annotations:
                      description: >-
                        Annotations for the Secret. Keys under `credentials.cozystack.io` belong to mintonce, and are refused.
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations: *notOurs
                    data:
                      description: >-
                        More keys for the Secret. In their values, the helper replaces `{username}` and `{password}`, and also
                        `{host}`, `{port}` and `{dbname}` from the account's address. It percent-encodes what it puts into a
                        longer value, so that a user name cannot break a URI, and gives an IPv6 host brackets there. A placeholder
                        that is the whole value is not encoded. `{rawUsername}` is the username without any encoding or escaping,
                        for a file such as `pg_service.conf`. There is no template language: any other word in braces, such as
                        `{user}`, is refused. Other braces are text, so JSON works.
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
                        The path at which the application's pods mount the key `ca.crt`. If the account has a TLS mode that checks
                        the certificate, the keys `uri` and `jdbc-uri` name this file. See docs/tls.md.
                      type: string
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self.matches('^/[-./\\w]+$')
                          message: must be an absolute path, in letters, digits, "/", "-", "_" and "."
                rotation:
                  description: When the Login rotates. Without this field, it delivers one password and keeps it.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.timeZone) || has(self.schedule)"
                      message: timeZone needs a schedule
                  properties:
                    schedule:
                      description: >-
                        When to rotate, as in a CronJob. It has five fields, or is a macro such as `@monthly`. If several times
                        are missed, the Login rotates once. A step must fit into its field: `*/90` days looks like a quarter, but
                        a CronJob would fire every month, so the helper refuses it.
                      type: string
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: >-
                            self.trim().matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[-0-9*?,/]+( +[-0-9*?,/]+){2}( +[-0-9A-Za-z*?,/]+){2})$')
                          message: must have five fields, such as "0 3 1 * *", or be a macro such as @monthly. L, W, @every and CRON_TZ are not supported; a time zone belongs in timeZone
                    timeZone:
                      description: The schedule's time zone, such as `Europe/Berlin`. The default is UTC.
                      type: string
                      maxLength: 64
                    suspend:
                      description: >-
                        If true, the schedule is paused. A request still rotates. If a scheduled time passes during the pause, the
                        Login rotates once when the pause ends.
                      type: boolean
                    request:
                      description: >-
                        Change this value to rotate now, even while the schedule is paused. Removing it does not rotate.
                        Put a number of more than 15 digits in quotes, because the helper would round it.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - rule: type(self) == int || self.size() <= 128
                          message: must have at most 128 characters
                    skipChecks:
                      description: >-
                        If true, the helper rotates without asking whether the rotation can finish. It then leaves out the
                        condition `Rotatable` and its warnings. See docs/rotation-problems.md.
                      type: boolean
                restart:
                  description: >-
                    Whether the helper restarts the Deployments, StatefulSets and DaemonSets that name the Secret. To restart
                    them, it sets the annotation `login.credentials.cozystack.io/LOGIN` in their pod templates, where `LOGIN` is
                    the Login's name. It restarts an Argo Rollout by setting `spec.restartAt`. The default is true. See
                    docs/logins.md#without-restarts.
                  type: boolean
                overlapSeconds:
                  description: >-
                    With `restart: false`, how long the old password keeps working. The default is 300, and the limit is 30 days.
                  type: integer
                  minimum: 0
                  maximum: 2592000
                settleSeconds:
                  description: >-
                    How many seconds the helper waits after a mint before it writes the Secret, if the engine does not report that
                    the password works. The default is 10. See docs/engines.md.
                  type: integer
                  minimum: 0
                  maximum: 3600
                readyDuringOverlap:
                  description: >-
                    With `restart: false`, true makes the Login ready as soon as the Secret has the new password.
                  type: boolean
                standbyLagSeconds:
                  description: >-
                    How much longer to wait before the Secret is written, after the engine has the new password, so that a
                    standby has it too. The default is 0. See docs/rotation-problems.md#a-standby-that-lags.
                  type: integer
                  minimum: 0
                  maximum: 3600
            status:
              description: >-
                What the helper has delivered, and what it is waiting for. `retiring`, `claim` and `delivering` appear only during
                a delivery or a rotation. They let the helper go on after a crash, or after the Secret is lost.
              type: object
              # GitOps tools would take a Login without a status for ready.
              default: {observedGeneration: -1}
              properties:
                observedGeneration:
                  description: The `metadata.generation` that the status describes. It is -1 until the helper has seen the Login.
                  type: integer
                  format: int64
                active:
                  description: The password that was delivered last.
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
                      description: The password's id, as in the Credential's `status.password.id` at that time. It is not secret.
                      type: string
                    revision:
                      description: The number of deliveries so far.
                      type: integer
                retiring:
                  description: >-
                    The old passwords that the helper has yet to revoke. It does not revoke a newer password in place of one of
                    them.
                  type: array
                  items: &password
                    type: object
                    required: [namespace, name, id]
                    properties:
                      namespace:
                        description: The namespace of the password's Credential.
                        type: string
                      name:
                        description: The name of the password's Credential.
                        type: string
                      id:
                        description: The password's id, as in the Credential's `status.password.id`.
                        type: string
                claim:
                  description: >-
                    Before the first Secret exists, the Credential that a helper is about to mint. The claim keeps a second helper
                    from minting it too.
                  type: object
                  required: [namespace, name, helper]
                  properties:
                    namespace:
                      description: The Credential's namespace.
                      type: string
                    name:
                      description: The Credential's name.
                      type: string
                    helper:
                      description: The helper process that has made the claim.
                      type: string
                delivering:
                  description: >-
                    The passwords that the helper is about to write to the Secret. If the Secret is lost, the helper still knows
                    that it must revoke them.
                  type: array
                  items: *password
                observedRequest:
                  description: The last `spec.rotation.request` that the helper saw while the active password was not revoked.
                  type: string
                lastRotationTime:
                  description: The time of the last delivery.
                  type: string
                  format: date-time
                nextRotationTime:
                  description: The next time in the schedule.
                  type: string
                  format: date-time
                waitingFor:
                  description: The object that the helper is waiting for, such as `pod/orders-1`.
                  type: string
                conditions:
                  description: The state of the Login, and of its next rotation.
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
                        description: Whether the condition holds.
                        type: string
                        enum: ["True", "False", Unknown]
                      reason:
                        description: >-
                          The cause in one word, such as `Delivered` or `WaitingForPods`. See docs/reference/login.md#conditions.
                        type: string
                      message:
                        description: The cause for people, and what to do.
                        type: string
                      observedGeneration:
                        description: The `metadata.generation` that the condition describes.
                        type: integer
                        format: int64
                      lastTransitionTime:
                        description: The time at which the condition's `status` last changed.
                        type: string
                        format: date-time
