# `mintonce check` applies these rules too. Give a new `pattern` its words in src/cli/check/crd/patterns.ts.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: accountsets.delivery.credentials.cozystack.io
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  group: delivery.credentials.cozystack.io
  scope: Namespaced
  names:
    kind: AccountSet
    plural: accountsets
    singular: accountset
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Engine, type: string, jsonPath: .spec.server.engine}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
      schema:
        openAPIV3Schema:
          description: An AccountSet keeps users in a PostgreSQL, MySQL or MariaDB server, and gives each one a Credential.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 63
              message: the name of an AccountSet must have at most 63 characters, because it becomes a label
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [server]
              x-kubernetes-validations:
                - rule: self.server.engine == 'postgresql' || !has(self.accounts) || self.accounts.all(a, !has(a.role))
                  message: role is only for PostgreSQL. Use privileges, or memberOf on MySQL
                  fieldPath: .accounts
                - rule: self.server.engine != 'mariadb' || !has(self.accounts) || self.accounts.all(a, !has(a.memberOf))
                  message: memberOf is not for MariaDB. Use privileges
                  fieldPath: .accounts
                - rule: self.server.engine != 'postgresql' || !has(self.accounts) || self.accounts.all(a, !has(a.privileges))
                  message: privileges is not for PostgreSQL. Grant them to a role, and name it in role or memberOf
                  fieldPath: .accounts
                - rule: >-
                    !(has(self.server.createDatabase) && self.server.createDatabase || has(self.accounts) && self.accounts.exists(a, has(a.access))) ||
                    !has(self.server.database) || !self.server.database.matches('(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$')
                  message: access and createDatabase are not for a server's own databases. Name the application's database
                  fieldPath: .server.database
                - rule: self.server.engine != 'postgresql' || !has(self.accounts) || self.accounts.all(a, !a.?dualPassword.orValue(false))
                  message: dualPassword is not for PostgreSQL, where a user has only one password
                  fieldPath: .accounts
                - rule: self.server.engine == 'postgresql' || !has(self.teams) || self.teams.all(t, !has(t.role))
                  message: role is only for PostgreSQL. Use privileges, or memberOf on MySQL
                  fieldPath: .teams
                - rule: self.server.engine != 'mariadb' || !has(self.teams) || self.teams.all(t, !has(t.memberOf))
                  message: memberOf is not for MariaDB. Use privileges
                  fieldPath: .teams
                - rule: self.server.engine != 'postgresql' || !has(self.teams) || self.teams.all(t, !has(t.privileges))
                  message: privileges is not for PostgreSQL. Grant them to a role, and name it in role or memberOf
                  fieldPath: .teams
                - rule: >-
                    !has(self.teams) || !self.teams.exists(t, has(t.access)) ||
                    !has(self.server.database) || !self.server.database.matches('(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$')
                  message: access and createDatabase are not for a server's own databases. Name the application's database
                  fieldPath: .server.database
                - rule: >-
                    !has(self.teams) || !has(self.accounts) || self.accounts.all(a, !self.teams.exists(t, t.name in [a.name]))
                  message: a team and an account have the same name. Rename one of them
                  fieldPath: .teams
                - rule: >-
                    !has(self.teams) || !has(self.accounts) || self.accounts.all(a,
                    a.?users.orValue(has(a.deliverTo) ? 2 : 1) == 1 && !a.?dualPassword.orValue(false) ||
                    !self.teams.exists(t, t.name in [a.name + '-a', a.name + '-b']))
                  message: an account with two users or dualPassword takes the names NAME-a and NAME-b, so no team may have them
                  fieldPath: .teams
              properties:
                server:
                  description: The server, and how the operator logs in to it.
                  type: object
                  required: [engine, adminSecret]
                  x-kubernetes-validations:
                    - rule: self.engine == 'postgresql' || !has(self.adminDatabase)
                      message: adminDatabase is only for PostgreSQL
                    - rule: "(has(self.clusterName) ? self.clusterName : '') in [has(oldSelf.clusterName) ? oldSelf.clusterName : '']"
                      message: clusterName cannot change, because the database records it as part of each user's owner
                  properties:
                    engine:
                      description: The kind of server. It cannot change.
                      type: string
                      maxLength: 16
                      enum: [postgresql, mysql, mariadb]
                      x-kubernetes-validations:
                        - rule: self == oldSelf
                          message: cannot change, because the stored verifiers fit only one engine. Create another AccountSet
                    adminSecret:
                      description: The Secret with the administrator's login, in this namespace.
                      type: string
                      maxLength: 253
                      pattern: &subdomain ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    adminSecretKeys:
                      description: The keys in that Secret, if they do not have the usual names.
                      type: object
                      properties:
                        username: &key {type: string, pattern: '^[-._a-zA-Z0-9]{1,253}$'}
                        password: *key
                        host: *key
                        port: *key
                        database: *key
                    adminUser:
                      description: The administrator's user name, for a Secret that has none.
                      type: string
                      minLength: 1
                      maxLength: 128
                    host:
                      description: The primary server, never a pooler. Defaults to the host in the admin Secret.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^([-.\\w]+|[0-9a-fA-F.]*(:[0-9a-fA-F.]*){2,})$')
                          message: must be a host name or an IP address. The port belongs in spec.server.port
                    port:
                      description: Defaults to the port in the admin Secret, or else to the engine's usual port.
                      type: integer
                      minimum: 1
                      maximum: 65535
                    database:
                      description: The application's database. Defaults to the one in the admin Secret.
                      type: string
                      minLength: 1
                      maxLength: 64
                    createDatabase:
                      description: >-
                        Creates the database if it is missing. Once the operator has seen it, it never creates it again,
                        and it never alters or drops it.
                      type: boolean
                    adminDatabase:
                      description: On PostgreSQL, the database that the operator connects to. Defaults to postgres.
                      type: string
                      minLength: 1
                      maxLength: 63
                    clientHost:
                      description: HOST or HOST:PORT for the accounts' address, such as a pooler's.
                      type: string
                      maxLength: 260
                      pattern: &hostAndPort ^([-.\w]+|\[[0-9a-fA-F:.]+\])(:[1-9][0-9]{0,4})?$
                    replicas:
                      description: >-
                        Further servers, as HOST or HOST:PORT. A name stands for all its addresses. Their sessions count,
                        and a revoke ends them too.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 260
                        pattern: *hostAndPort
                    clusterName:
                      description: >-
                        Tells this cluster's AccountSets from those of another cluster that uses the same server. It
                        cannot change.
                      type: string
                      maxLength: 63
                      pattern: &label ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    allowOpenSessions:
                      description: >-
                        Lets the operator go on if its login has no way to end sessions. A revoke then locks the user,
                        and its open sessions stay.
                      type: boolean
                    tls:
                      type: object
                      x-kubernetes-validations:
                        - rule: "!has(self.caSecret) || self.?mode.orValue('verify-full') in ['verify-full', 'verify-ca']"
                          message: caSecret needs the mode verify-full or verify-ca. The other modes do not check the certificate
                      properties:
                        mode:
                          description: >-
                            verify-full (the default) checks the server's certificate and name. verify-ca checks only its
                            CA. require encrypts without a check. disable does not encrypt.
                          type: string
                          maxLength: 16
                          enum: [verify-full, require, disable, verify-ca]
                        caSecret:
                          description: A Secret in this namespace whose key ca.crt has the server's CA.
                          type: string
                          maxLength: 253
                          pattern: *subdomain
                    clientTLS:
                      description: >-
                        How the accounts' clients use TLS. Logins, kubectl mint and the page pass the mode and the CA
                        on to them.
                      type: object
                      required: [mode]
                      x-kubernetes-validations:
                        - rule: "!has(self.caSecret) || self.mode in ['verify-full', 'verify-ca']"
                          message: caSecret needs the mode verify-full or verify-ca. The other modes do not check the certificate
                      properties:
                        mode:
                          description: One of the modes of spec.server.tls.mode.
                          type: string
                          maxLength: 16
                          enum: [verify-full, verify-ca, require, disable]
                        caSecret:
                          description: >-
                            A Secret in this namespace whose key ca.crt has the clients' CA, such as a pooler's. Defaults
                            to the CA that the operator itself uses.
                          type: string
                          maxLength: 253
                          pattern: *subdomain
                accounts:
                  description: An account that leaves this list is locked in the database, and its Secret is deleted.
                  type: array
                  maxItems: 100
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - rule: >-
                        self.all(a, a.?users.orValue(has(a.deliverTo) ? 2 : 1) == 1 ||
                        !self.exists(b, b.name in [a.name + '-a', a.name + '-b']))
                      message: an account with two users takes the names NAME-a and NAME-b, so no other account may have them
                    - rule: >-
                        self.all(a, !has(a.username) ||
                        self.exists_one(b, (has(b.username) ? b.username : b.name) in [a.username]))
                      message: two accounts have the same user name
                    - rule: >-
                        self.all(a, !a.?dualPassword.orValue(false) ||
                        !self.exists(b, b.name in [a.name + '-a', a.name + '-b']))
                      message: an account with dualPassword takes the names NAME-a and NAME-b, so no other account may have them
                  items:
                    type: object
                    required: [name]
                    x-kubernetes-validations:
                      - rule: "(has(self.username) ? self.username : self.name) in [has(oldSelf.username) ? oldSelf.username : oldSelf.name]"
                        message: username cannot change. Add an account with another name, and then remove this one
                      - rule: "!has(self.maxTTL) || !has(self.deliverTo)"
                        message: maxTTL and deliverTo do not combine, because expiry would lock the application out
                      - rule: "!has(self.access) || !(has(self.role) || has(self.privileges))"
                        message: access does not combine with role or privileges. Keep one of them
                      - rule: self.?dualPassword.orValue(false) == oldSelf.?dualPassword.orValue(false)
                        message: dualPassword cannot change. Replace this account with one that has another name and the same username
                      - rule: "!self.?dualPassword.orValue(false) || !has(self.users)"
                        message: dualPassword and users do not combine, because dualPassword means one user with two passwords
                    properties:
                      name:
                        description: The Credential is SET.NAME, or with two users SET.NAME-a and SET.NAME-b.
                        type: string
                        maxLength: 63
                        pattern: *label
                      username:
                        description: The user's name in the database. Defaults to name. Two users get -a and -b after it. It cannot change.
                        type: string
                        minLength: 1
                        maxLength: 128
                      users:
                        description: Two users take turns, so that a Login rotates without a refused login. Defaults to 2 with deliverTo, and otherwise to 1.
                        type: integer
                        minimum: 1
                        maximum: 2
                      access:
                        description: >-
                          What the user may do in the database. read reads it, also the tables that come later. write
                          also changes rows. owner also changes the schema.
                        type: string
                        maxLength: 8
                        enum: [read, write, owner]
                      role:
                        description: On PostgreSQL, the role that the user acts as. That role owns what the user creates.
                        type: string
                        minLength: 1
                        maxLength: 63
                      memberOf:
                        description: On PostgreSQL and MySQL, the roles whose rights the user gets.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, minLength: 1, maxLength: 63}
                      privileges:
                        description: On MySQL and MariaDB, the privileges on the database, such as SELECT or ALL.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, maxLength: 32, pattern: '^[A-Za-z]+( [A-Za-z]+)*$'}
                      deliverTo:
                        description: The Login that gets the password, as NAMESPACE/NAME.
                        type: string
                        maxLength: 127
                        x-kubernetes-validations:
                          - rule: self.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                            message: must be the NAMESPACE/NAME of a Login
                      maxTTL:
                        description: The longest life of a minted password, such as 30m or 720h.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: self.matches('^([0-9]{1,6}[hms])+$') && duration(self) >= duration('10s')
                            message: must be a duration of at least 10s, in h, m and s, such as 30m or 720h
                      adopt:
                        description: Takes over a user that exists already. Its password stays until the first mint or revoke.
                        type: boolean
                      dualPassword:
                        description: >-
                          On MySQL and MariaDB, SET.NAME-a and SET.NAME-b are two passwords of one user, so a rotation
                          keeps the user name. It cannot change.
                        type: boolean
                      requireReason:
                        description: A mint must say why, in spec.reason. A revoke and a Login never need a reason.
                        type: boolean
                teams:
                  description: >-
                    Everyone who mints a team's Credential gets a user of their own. When a team leaves this list, its
                    people are locked in the database, and their Secrets are deleted.
                  type: array
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name, maxTTL]
                    x-kubernetes-validations:
                      - rule: "!has(self.access) || !(has(self.role) || has(self.privileges))"
                        message: access does not combine with role or privileges. Keep one of them
                    properties:
                      name:
                        description: The Credential is SET.NAME. No account may have the same name.
                        type: string
                        maxLength: 63
                        pattern: *label
                      access:
                        description: What each person may do in the database, as for an account.
                        type: string
                        maxLength: 8
                        enum: [read, write, owner]
                      role:
                        description: On PostgreSQL, the role that each person acts as. That role owns what they create.
                        type: string
                        minLength: 1
                        maxLength: 63
                      memberOf:
                        description: On PostgreSQL and MySQL, the roles whose rights each person gets.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, minLength: 1, maxLength: 63}
                      privileges:
                        description: On MySQL and MariaDB, each person's privileges on the database, such as SELECT.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, maxLength: 32, pattern: '^[A-Za-z]+( [A-Za-z]+)*$'}
                      maxTTL:
                        description: >-
                          The longest life of a person's password, such as 8h. It is required, because Kubernetes cannot
                          tell who has left a group.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: self.matches('^([0-9]{1,6}[hms])+$') && duration(self) >= duration('10s')
                            message: must be a duration of at least 10s, in h, m and s, such as 30m or 720h
                      requireReason:
                        description: A mint must say why, in spec.reason. A revoke never needs a reason.
                        type: boolean
            status:
              type: object
              # GitOps tools would take an AccountSet without a status for ready.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                users:
                  description: What the database holds for each Credential.
                  type: array
                  items:
                    type: object
                    required: [credential, username, state]
                    properties:
                      credential: {type: string}
                      username: {type: string}
                      secretVersion:
                        description: The resourceVersion of the account Secret that state is about.
                        type: string
                      state:
                        description: Pending means that the operator tries again. Failed means that a person must act.
                        type: string
                        enum: [Applied, Pending, Failed]
                      message: {type: string}
                      warnings:
                        type: array
                        items: {type: string}
                      hasOtherPassword:
                        description: The Secret has no password yet, but the user can log in with one from elsewhere.
                        type: boolean
                      keepsSessions:
                        description: A revoke does not end the user's sessions, as allowOpenSessions permits.
                        type: boolean
                      afterRevoke:
                        description: With dualPassword, the password is revoked, but the user has another one and is not locked.
                        type: string
                        enum: [SessionsEnded, SessionsKept]
                      sessions:
                        description: The user's sessions, while both users of a Login's account have a live password.
                        type: object
                        required: [count, addresses, checkedAt]
                        properties:
                          count: {type: integer}
                          addresses:
                            type: array
                            items: {type: string}
                          checkedAt: {type: string, format: date-time}
                teams:
                  description: The state of each team. Its people have no rows in users, and do not decide whether the AccountSet is ready.
                  type: array
                  items:
                    type: object
                    required: [name, credential, state, people]
                    properties:
                      name: {type: string}
                      credential: {type: string}
                      secretVersion:
                        description: The resourceVersion of the team's Secret that state is about.
                        type: string
                      state:
                        description: About the team's Secret and its rights. Pending means that the operator tries again. Failed means that a person must act.
                        type: string
                        enum: [Applied, Pending, Failed]
                      message: {type: string}
                      warnings:
                        type: array
                        items: {type: string}
                      keepsSessions:
                        description: A revoke does not end a person's sessions, as allowOpenSessions permits.
                        type: boolean
                      people:
                        description: How many people have an account.
                        type: integer
                      appliedVersions:
                        description: The resourceVersion of each person's Secret that is applied, with spaces between them.
                        type: string
                      unapplied:
                        description: Up to 20 people whose mint or revoke is not applied.
                        type: array
                        items:
                          type: object
                          required: [credential, state]
                          properties:
                            credential: {type: string}
                            secretVersion: {type: string}
                            state: {type: string, enum: [Pending, Failed]}
                            message: {type: string}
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
