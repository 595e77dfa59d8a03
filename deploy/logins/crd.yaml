# `mintonce check` applies these rules too. Give a new `pattern` its words in src/cli/check/crd/patterns.ts.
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
          description: A Login puts a working password into a Secret for an application, and rotates it.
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
                    The accounts. The Secret of each must name this Login in the annotation
                    credentials.cozystack.io/deliver-to.
                  type: object
                  required: [names]
                  properties:
                    namespace:
                      description: Defaults to the Login's namespace.
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    names:
                      description: One Credential, or two that take turns. Only two can rotate without a refused login.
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
                  description: The Secret that the application reads. It always has the keys username and password.
                  type: object
                  properties:
                    name:
                      description: Defaults to the Login's name. It cannot change after the first delivery.
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type:
                      description: Opaque (the default), kubernetes.io/basic-auth or servicebinding.io/TYPE.
                      type: string
                      maxLength: 253
                      pattern: ^(Opaque|kubernetes\.io/basic-auth|servicebinding\.io/[-\w.]+)$
                    labels: &metadata
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations:
                        - rule: self.all(key, !key.matches('^(\\w+\\.)?credentials\\.cozystack\\.io/'))
                          message: keys under credentials.cozystack.io belong to mintonce
                    annotations: *metadata
                    data:
                      description: >-
                        More keys. {username} and {password} are replaced, and so are {host}, {port} and {dbname}, from
                        the account's address. They are percent-encoded, unless the placeholder is the whole value.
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
                          - rule: "!self.replace('{username}', 'x').replace('{password}', 'x').replace('{host}', 'x').replace('{port}', 'x').replace('{dbname}', 'x').matches('[{] *[-.\\\\w]+ *[}]')"
                            message: "{username}, {password}, {host}, {port} and {dbname} are the only placeholders"
                          - rule: "!self.matches('[$][{](username|password|host|port|dbname)[}]')"
                            message: write a placeholder without "$"
                    caFile:
                      description: >-
                        The path at which the application's pods mount the key ca.crt. If the account has a TLS mode
                        that checks the certificate, uri and jdbc-uri name this file.
                      type: string
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self.matches('^/[-./\\w]+$')
                          message: must be an absolute path, in letters, digits, "/", "-", "_" and "."
                rotation:
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.timeZone) || has(self.schedule)"
                      message: timeZone needs a schedule
                  properties:
                    schedule:
                      description: When to rotate, as in a CronJob. Missed times cause one rotation.
                      type: string
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: >-
                            self.trim().matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[-0-9*?,/]+( +[-0-9*?,/]+){2}( +[-0-9A-Za-z*?,/]+){2})$')
                          message: must have five fields, such as "0 3 1 * *", or be a macro such as @monthly. L, W, @every and CRON_TZ are not supported; a time zone belongs in timeZone
                    timeZone:
                      description: The time zone of the schedule, such as Europe/Berlin. Defaults to UTC.
                      type: string
                      maxLength: 64
                    suspend:
                      description: Pauses the schedule. A request still rotates.
                      type: boolean
                    request:
                      description: A new value asks for one rotation. Removing it asks for none.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - rule: type(self) == int || self.size() <= 128
                          message: must have at most 128 characters
                    skipChecks:
                      description: >-
                        Rotates without asking whether the rotation can finish. The condition Rotatable and its
                        warnings are left out.
                      type: boolean
                restart:
                  description: >-
                    Whether to roll the Deployments, StatefulSets and DaemonSets that name the Secret. Defaults to true.
                  type: boolean
                overlapSeconds:
                  description: "With restart: false, how long the old password keeps working. Defaults to 300."
                  type: integer
                  minimum: 0
                  maximum: 2592000
                settleSeconds:
                  description: How long a new password needs to work, if the engine does not report it. Defaults to 10.
                  type: integer
                  minimum: 0
                  maximum: 3600
                readyDuringOverlap:
                  description: "With restart: false, makes Ready true as soon as the Secret has the new password."
                  type: boolean
                standbyLagSeconds:
                  description: How much longer to wait after the engine has a new password, so that standbys get it too. Defaults to 0.
                  type: integer
                  minimum: 0
                  maximum: 3600
            status:
              type: object
              # GitOps tools would take a Login without a status for ready.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                active:
                  description: The Credential whose password was delivered last.
                  type: object
                  required: [namespace, name, id, revision]
                  properties:
                    namespace: {type: string}
                    name: {type: string}
                    id: {type: string, description: The Credential's status.password.id at that time.}
                    revision: {type: integer, description: Counts the deliveries.}
                retiring:
                  description: The earlier passwords that are still to be revoked.
                  type: array
                  items: &password
                    type: object
                    required: [namespace, name, id]
                    properties:
                      namespace: {type: string}
                      name: {type: string}
                      id: {type: string}
                claim:
                  description: Before the first Secret exists, which helper is about to mint which Credential.
                  type: object
                  required: [namespace, name, helper]
                  properties:
                    namespace: {type: string}
                    name: {type: string}
                    helper: {type: string}
                delivering:
                  description: Passwords that the helper is writing to the Secret. They are noted here first, in case the Secret is lost.
                  type: array
                  items: *password
                observedRequest:
                  description: The last rotation.request seen while the active password was not revoked.
                  type: string
                lastRotationTime: {type: string, format: date-time}
                nextRotationTime: {type: string, format: date-time}
                waitingFor:
                  description: The object that the helper is waiting for, such as pod/orders-1.
                  type: string
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
