# `mintonce check` applies these rules too. Give a new `pattern` its words in src/manifests/crd/patterns.ts.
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
          description: >-
            An AccountSet keeps users in a PostgreSQL, MySQL or MariaDB server, and gives each one a Credential. Its name has at
            most 63 characters. See docs/account-sets.md.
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
              description: The server, and the users that it should have.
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
                  description: >-
                    The database server, and how the operator logs in to it. A field that is set here wins over the admin Secret.
                  type: object
                  required: [engine, adminSecret]
                  x-kubernetes-validations:
                    - rule: self.engine == 'postgresql' || !has(self.adminDatabase)
                      message: adminDatabase is only for PostgreSQL
                    - rule: "(has(self.clusterName) ? self.clusterName : '') in [has(oldSelf.clusterName) ? oldSelf.clusterName : '']"
                      message: clusterName cannot change, because the database records it as part of each user's owner
                    - rule: self.engine == 'postgresql' || !has(self.owners)
                      message: owners is only for PostgreSQL, because tables have no owner on MySQL and MariaDB. Remove it
                    - rule: "!has(self.database) || !has(self.additionalDatabases) || !(self.database in self.additionalDatabases)"
                      message: additionalDatabases repeats the name in database. Remove it from the list
                    - rule: self.engine == 'postgresql' || !has(self.poolerAuth)
                      message: poolerAuth is only for PostgreSQL with PgBouncer. Remove it
                    - rule: >-
                        self.?adminAuth.orValue('password') != 'token' ||
                        self.?tls.?mode.orValue('verify-full') in ['verify-full', 'verify-ca']
                      message: >-
                        adminAuth token requires tls.mode verify-full or verify-ca, because the token is sent to the server
                        without hashing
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
                      description: >-
                        The name of the admin Secret, which holds the operator's login. It must be in the AccountSet's namespace.
                        The operator reads it again every 30 seconds and after any failure, so a change needs no restart. See
                        docs/reference/accountset.md#the-admin-secret for its keys.
                      type: string
                      maxLength: 253
                      pattern: &subdomain ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    adminSecretKeys:
                      description: The keys in the admin Secret, if they do not have the usual names.
                      type: object
                      properties:
                        username:
                          description: The key that holds the user name.
                          type: string
                          pattern: &key '^[-._a-zA-Z0-9]{1,253}$'
                        password:
                          description: The key that holds the password.
                          type: string
                          pattern: *key
                        host:
                          description: The key that holds the host.
                          type: string
                          pattern: *key
                        port:
                          description: The key that holds the port.
                          type: string
                          pattern: *key
                        database:
                          description: The key that holds the database's name.
                          type: string
                          pattern: *key
                    adminUser:
                      description: The user name of the operator's login. Set it if the admin Secret holds only a password.
                      type: string
                      minLength: 1
                      maxLength: 128
                    host:
                      description: >-
                        The primary server. It must never be a connection pooler, such as PgBouncer. The default is the admin
                        Secret's host. A name without a dot means a Service in the AccountSet's namespace, so in the namespace
                        `db`, `orders-rw` becomes `orders-rw.db.svc`. The exception is `localhost`.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^([-.\\w]+|[0-9a-fA-F.]*(:[0-9a-fA-F.]*){2,})$')
                          message: must be a host name or an IP address. The port belongs in spec.server.port
                    port:
                      description: >-
                        The server's port. The default is the admin Secret's port, or else 5432 for PostgreSQL and 3306 for the
                        others.
                      type: integer
                      minimum: 1
                      maximum: 65535
                    database:
                      description: >-
                        The application's database. The default is the admin Secret's. The status warns if this database does not
                        exist. On MySQL and MariaDB, the operator can tell that only if its login has a privilege on that name.
                      type: string
                      minLength: 1
                      maxLength: 64
                    createDatabase:
                      description: >-
                        If true, the operator creates `spec.server.database` if it is missing. Once the operator has seen that
                        database, it never creates it again. It never alters or drops it. See docs/access.md.
                      type: boolean
                    additionalDatabases:
                      description: >-
                        Further databases of the application. Each `access` holds in all of them, and `createDatabase` creates
                        them too. The accounts' address names only `spec.server.database`. See docs/access.md.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        minLength: 1
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: "!self.matches('(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$')"
                            message: must not be one of a server's own databases. Name only the application's databases
                    owners:
                      description: >-
                        On PostgreSQL, the roles that own the objects of an existing database. `read` and `write` get their rights
                        on the objects of each. `owner` acts as the first one that is not an administrator, unless the operator
                        has chosen a role for it before. The operator never changes an object's owner. See docs/access.md.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 63}
                    adminDatabase:
                      description: On PostgreSQL, the database that the operator connects to. The default is `postgres`.
                      type: string
                      minLength: 1
                      maxLength: 63
                    clientHost:
                      description: >-
                        The `HOST` or `HOST:PORT` that clients should connect to, such as a pooler's. It goes into the accounts'
                        address, such as `postgresql://orders.db.svc:5432/app`. The default is the host and port that the operator
                        connects to. A name without a dot means a Service in the AccountSet's namespace. See
                        docs/accounts.md#an-address-beside-the-password.
                      type: string
                      maxLength: 260
                      pattern: &hostAndPort ^([-.\w]+|\[[0-9a-fA-F:.]+\])(:[1-9][0-9]{0,4})?$
                    replicas:
                      description: >-
                        The server's replicas, each as `HOST` or `HOST:PORT`. A name stands for all its IP addresses, and the
                        primary may be among them. The operator counts the sessions there too, and a revoke ends them. A name
                        without a dot means a Service in the AccountSet's namespace. The operator warns if the primary knows of
                        more replicas than this list leads to. MySQL and MariaDB cannot tell a replica from another reader of the
                        binary log, such as Debezium, so you can ignore the warning for those. See
                        docs/account-sets.md#replicas-and-clusters.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 260
                        pattern: *hostAndPort
                    clusterName:
                      description: >-
                        A name for this Kubernetes cluster. If two clusters use one server, give each a different name, so that
                        they do not take each other's users. It cannot change.
                      type: string
                      maxLength: 63
                      pattern: &label ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    allowOpenSessions:
                      description: >-
                        If true, the operator goes on although its login cannot end sessions. A revoke then only locks the user,
                        and its open sessions stay. See docs/account-sets-login.md#if-the-login-cannot-end-sessions.
                      type: boolean
                    tls:
                      description: How the operator uses TLS when it connects to the server.
                      type: object
                      x-kubernetes-validations:
                        - rule: "!has(self.caSecret) || self.?mode.orValue('verify-full') in ['verify-full', 'verify-ca']"
                          message: caSecret needs the mode verify-full or verify-ca. The other modes do not check the certificate
                      properties:
                        mode:
                          description: >-
                            With `verify-full`, the default, the operator checks the server's certificate and name. With
                            `verify-ca`, it checks only that your CA has signed the certificate. That is for a certificate that
                            does not name the host, such as the one that MySQL generates, and it needs a `ca.crt`. With `require`,
                            it encrypts without a check. With `disable`, it does not encrypt.
                          type: string
                          maxLength: 16
                          enum: [verify-full, require, disable, verify-ca]
                        caSecret:
                          description: >-
                            The name of a Secret in this namespace whose key `ca.crt` holds the certificate of the server's CA.
                            The default is that key of the admin Secret. It needs the mode `verify-full` or `verify-ca`.
                          type: string
                          maxLength: 253
                          pattern: *subdomain
                    clientTLS:
                      description: >-
                        How the accounts' clients use TLS. Logins, `kubectl mint` and the page pass the mode and the CA on to
                        them. Without this field, each client follows its own default. See docs/tls.md.
                      type: object
                      required: [mode]
                      x-kubernetes-validations:
                        - rule: "!has(self.caSecret) || self.mode in ['verify-full', 'verify-ca']"
                          message: caSecret needs the mode verify-full or verify-ca. The other modes do not check the certificate
                      properties:
                        mode:
                          description: What a client checks. The modes mean the same as in `spec.server.tls.mode`.
                          type: string
                          maxLength: 16
                          enum: [verify-full, verify-ca, require, disable]
                        caSecret:
                          description: >-
                            The name of a Secret in this namespace whose key `ca.crt` holds the clients' CA, such as a pooler's.
                            The default is the CA that the operator uses. It needs the mode `verify-full` or `verify-ca`.
                          type: string
                          maxLength: 253
                          pattern: *subdomain
                    adminAuth:
                      description: >-
                        What the password in the admin Secret is. With `password`, the default, it is an ordinary password.
                        With `token`, it is a short-lived token from a cloud provider, which a CronJob must refresh. `token`
                        requires the TLS mode `verify-full` or `verify-ca`. See docs/admin-tokens.md.
                      type: string
                      maxLength: 16
                      enum: [password, token]
                    poolerAuth:
                      description: >-
                        On PostgreSQL, maintains a table of usernames and verifiers in the admin database, which
                        PgBouncer reads with `auth_query`. Use it if PgBouncer cannot read `pg_shadow`, as on managed services.
                        See docs/pgbouncer.md.
                      type: object
                      required: [user]
                      properties:
                        user:
                          description: >-
                            PgBouncer's `auth_user`. Only this user can look up the AccountSet's verifiers. It must exist, and
                            must not be the admin user.
                          type: string
                          minLength: 1
                          maxLength: 63
                    tunnel:
                      description: >-
                        The Service through which `kubectl mint` opens a tunnel to the server, such as a relay to a private
                        database. Applications do not use it. See docs/private-databases.md.
                      type: object
                      required: [service, port]
                      properties:
                        service:
                          description: The name of a Service in the AccountSet's namespace.
                          type: string
                          maxLength: 63
                          pattern: *label
                        port:
                          description: The port of that Service.
                          type: integer
                          minimum: 1
                          maximum: 65535
                accounts:
                  description: >-
                    The users to keep. An entry for a person makes one account, and an entry for an application makes two. Each
                    account has its own Secret and Credential. When an entry leaves this list, the operator locks its users, and
                    deletes their Secrets.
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
                        description: >-
                          The entry's name, in lower-case letters, digits and `-`. In the AccountSet `orders`, the entry `jane`
                          has the Credential `orders.jane` and the user `jane`. With two users, these names end with `-a` and
                          `-b`.
                        type: string
                        maxLength: 63
                        pattern: *label
                      username:
                        description: >-
                          The user's name in the database, if it should differ from `name`. Use it for a name such as `app_user`,
                          which cannot be part of a Credential's name. Two users get `-a` and `-b` after it. It cannot change.
                        type: string
                        minLength: 1
                        maxLength: 128
                      users:
                        description: >-
                          The number of users. The default is 2 with `deliverTo`, so that two users take turns and a rotation
                          refuses no login. Otherwise it is 1. On PostgreSQL, set it to 1 for an application that needs a fixed
                          user name. See docs/rotation-problems.md#or-keep-one-account.
                        type: integer
                        minimum: 1
                        maximum: 2
                      access:
                        description: >-
                          What the user may do in `spec.server.database`. With `read`, it reads the tables, also those that come
                          later. With `write`, it also changes rows. With `owner`, it also changes the schema. It does not combine
                          with `role` or `privileges`. See docs/access.md.
                        type: string
                        maxLength: 8
                        enum: [read, write, owner]
                      role:
                        description: >-
                          On PostgreSQL, the role that the user acts as in every session, also through a pooler. That role owns
                          what the user creates.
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
                        description: >-
                          On MySQL and MariaDB, the user's privileges on `spec.server.database`, such as `SELECT` or `ALL`.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, maxLength: 32, pattern: '^[A-Za-z]+( [A-Za-z]+)*$'}
                      deliverTo:
                        description: The Login that may get the passwords, as `NAMESPACE/NAME`.
                        type: string
                        maxLength: 127
                        x-kubernetes-validations:
                          - rule: self.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                            message: must be the NAMESPACE/NAME of a Login
                      maxTTL:
                        description: >-
                          The longest lifetime of a minted password, such as `30m` or `720h`, and at least `10s`. An entry cannot
                          have both this and `deliverTo`. See docs/expiry.md.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: self.matches('^([0-9]{1,6}[hms])+$') && duration(self) >= duration('10s')
                            message: must be a duration of at least 10s, in h, m and s, such as 30m or 720h
                      adopt:
                        description: >-
                          If true, the operator takes over a user that exists already. The user keeps its password until the
                          first mint or revoke. See docs/existing-database.md.
                        type: boolean
                      dualPassword:
                        description: >-
                          On MySQL and MariaDB, true makes the Credentials that end with `-a` and `-b` two passwords of one user,
                          so a rotation keeps the user name. It cannot change, and does not combine with `users`. See
                          docs/dual-password.md.
                        type: boolean
                      requireReason:
                        description: >-
                          If true, a mint must say why, as with `kubectl mint --reason`. A revoke and a Login never need a reason.
                        type: boolean
                teams:
                  description: >-
                    Groups of people. Everyone who mints a team's Credential gets a user of their own, with the team's rights. An
                    AccountSet may have teams and no accounts. When a team leaves this list, the operator locks its people, and
                    deletes their Secrets. See docs/teams.md.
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
                        description: >-
                          The team's name, in lower-case letters, digits and `-`. In the AccountSet `orders`, the team `analysts`
                          has the Credential `orders.analysts`. No entry of `spec.accounts` may have the same name.
                        type: string
                        maxLength: 63
                        pattern: *label
                      access:
                        description: >-
                          What each person may do in `spec.server.database`, as for an account. It does not combine with `role` or
                          `privileges`. See docs/access.md.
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
                        description: On MySQL and MariaDB, each person's privileges on `spec.server.database`, such as `SELECT`.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, maxLength: 32, pattern: '^[A-Za-z]+( [A-Za-z]+)*$'}
                      maxTTL:
                        description: >-
                          The longest lifetime of a person's password, such as `8h`, and at least `10s`. It is required, because
                          Kubernetes cannot tell who has left a group. See docs/expiry.md.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: self.matches('^([0-9]{1,6}[hms])+$') && duration(self) >= duration('10s')
                            message: must be a duration of at least 10s, in h, m and s, such as 30m or 720h
                      requireReason:
                        description: If true, a mint must say why, as with `kubectl mint --reason`. A revoke never needs a reason.
                        type: boolean
            status:
              description: What the operator has found in the database, and what it has applied.
              type: object
              # GitOps tools would take an AccountSet without a status for ready.
              default: {observedGeneration: -1}
              properties:
                observedGeneration:
                  description: >-
                    The `metadata.generation` that the status describes. It is -1 until the operator has seen the AccountSet.
                  type: integer
                  format: int64
                users:
                  description: The state of each account's user in the database.
                  type: array
                  items:
                    type: object
                    required: [credential, username, state]
                    properties:
                      credential:
                        description: The name of the user's Credential.
                        type: string
                      username:
                        description: The user's name in the database.
                        type: string
                      secretVersion:
                        description: The `resourceVersion` of the account Secret that `state` describes.
                        type: string
                      state:
                        description: >-
                          `Applied` means that the database matches the account Secret. `Pending` means that the operator will try
                          again by itself, as when the server is down. `Failed` means that you must act. While the operator cannot
                          use the server, a user that was applied stays `Applied` until its account Secret changes.
                        type: string
                        enum: [Applied, Pending, Failed]
                      message:
                        description: >-
                          Why the user is not applied, and what to do. For example, it prints the `GRANT` that the operator's
                          login lacks.
                        type: string
                      warnings:
                        description: >-
                          Problems that do not keep the user from being applied. A login, a query or a revoke may still not do
                          what you expect.
                        type: array
                        items: {type: string}
                      missingRights:
                        description: >-
                          What the user's `access` cannot read or write. Its Credential shows this too. The remedy is in `warnings`.
                        type: string
                      hasOtherPassword:
                        description: >-
                          True if nothing has been minted yet, but the user can log in with a password from elsewhere, as after
                          `adopt`.
                        type: boolean
                      keepsSessions:
                        description: >-
                          True if a revoke does not end the user's sessions, as `spec.server.allowOpenSessions` permits.
                        type: boolean
                      afterRevoke:
                        description: >-
                          It appears with `dualPassword`, if the password is revoked but the user has another one, and so is not
                          locked. It says what became of the user's sessions. See docs/dual-password.md.
                        type: string
                        enum: [SessionsEnded, SessionsKept]
                      sessions:
                        description: The user's open sessions. They appear only while both users of a Login can log in.
                        type: object
                        required: [count, addresses, checkedAt]
                        properties:
                          count:
                            description: The number of the user's sessions.
                            type: integer
                          addresses:
                            description: Up to five addresses that those sessions come from.
                            type: array
                            items: {type: string}
                          checkedAt:
                            description: The time at which the operator counted them.
                            type: string
                            format: date-time
                teams:
                  description: >-
                    The state of each team. A team has one row, however many people it has. Its people have no rows in
                    `status.users`, and do not decide whether the AccountSet is ready.
                  type: array
                  items:
                    type: object
                    required: [name, credential, state, people]
                    properties:
                      name:
                        description: >-
                          The team's name. A team that has left `spec.teams` stays here until its last person is locked.
                        type: string
                      credential:
                        description: The name of the team's Credential.
                        type: string
                      secretVersion:
                        description: The `resourceVersion` of the team's Secret that `state` describes.
                        type: string
                      state:
                        description: >-
                          The state of the team's Secret and its rights. One person's trouble does not change it. `Pending` means
                          that the operator will try again by itself, or is still taking a change of the AccountSet to the team's
                          people. `Failed` means that you must act.
                        type: string
                        enum: [Applied, Pending, Failed]
                      message:
                        description: Why the team is not applied, and what to do.
                        type: string
                      warnings:
                        description: >-
                          Problems that do not keep the team from being applied. Each appears once, however many people it
                          concerns. One more warning names the first person who has a problem of their own, and counts the others.
                        type: array
                        items: {type: string}
                      missingRights:
                        description: >-
                          What the team's `access` cannot read or write. Its Credentials show this too. The remedy is in `warnings`.
                        type: string
                      keepsSessions:
                        description: >-
                          True if a revoke does not end a person's sessions, as `spec.server.allowOpenSessions` permits.
                        type: boolean
                      people:
                        description: The number of people who have an account. `kubectl get credentials` lists them.
                        type: integer
                      appliedVersions:
                        description: >-
                          The `resourceVersion` of each person's Secret that is applied, with spaces between them. mintonce reads
                          it for the condition `Applied` of their Credentials.
                        type: string
                      unapplied:
                        description: Up to 20 people whose mint or revoke is not applied, the failed ones first.
                        type: array
                        items:
                          type: object
                          required: [credential, state]
                          properties:
                            credential:
                              description: The name of the person's Credential.
                              type: string
                            secretVersion:
                              description: The `resourceVersion` of the person's Secret.
                              type: string
                            state:
                              description: >-
                                `Pending` means that the operator will try again by itself. `Failed` means that you must act.
                              type: string
                              enum: [Pending, Failed]
                            message:
                              description: Why the person is not applied, and what to do.
                              type: string
                strayUsers:
                  description: >-
                    Up to 20 users that can log in without an entry, and have this AccountSet's ownership marker or a name in
                    `status.removed`. See docs/guarantees.md#a-removed-user-that-comes-back.
                  type: array
                  items:
                    type: object
                    required: [username, message]
                    properties:
                      username:
                        description: The user's name in the database.
                        type: string
                      state:
                        description: >-
                          It appears if the operator has tried to lock the user, and could not. `Pending` means that it will try
                          again by itself. `Failed` means that you must act.
                        type: string
                        enum: [Pending, Failed]
                      message:
                        description: How to end the user's password.
                        type: string
                removed:
                  description: >-
                    What has left this AccountSet. If one of these users can log in again, as after a restore of the database, the
                    operator locks it again.
                  type: object
                  properties:
                    users:
                      description: The users of the last 200 accounts that have left `spec.accounts`.
                      type: array
                      items:
                        type: object
                        required: [username, revokeId]
                        properties:
                          username:
                            description: The user's name in the database.
                            type: string
                          revokeId:
                            description: Identifies the revoke that has locked the user.
                            type: string
                    teams:
                      description: The names of the last 200 teams that have left `spec.teams`.
                      type: array
                      items: {type: string}
                    teamTimes:
                      description: When those teams were removed. The operator leaves a password alone that was set later.
                      type: array
                      items:
                        type: object
                        required: [name, removedAt]
                        properties:
                          name:
                            description: The team's name.
                            type: string
                          removedAt:
                            description: The time at which its last member was locked.
                            type: string
                            format: date-time
                otherUsers:
                  description: >-
                    Who else can get in: the users that can log in to the application's databases, and that no AccountSet manages.
                    The operator's own login is one of them. This is not a warning, because every server has some.
                  type: object
                  required: [count]
                  properties:
                    count:
                      description: The number of such users.
                      type: integer
                    names:
                      description: The first 20 of them, in the order of their names.
                      type: array
                      items: {type: string}
                    orphaned:
                      description: >-
                        Up to 20 of them whose ownership marker names an AccountSet that does not exist in this cluster, or that
                        manages another server. See docs/guarantees.md#who-can-log-in.
                      type: array
                      items:
                        type: object
                        required: [name, accountSet]
                        properties:
                          name:
                            description: The user, as in `names`.
                            type: string
                          accountSet:
                            description: The AccountSet in the marker, as `NAMESPACE/NAME` or `CLUSTER/NAMESPACE/NAME`.
                            type: string
                repairs:
                  description: >-
                    Up to 20 users that something else has changed, and that the operator has repaired. A row stays until a later
                    repair replaces the list. See docs/guarantees.md#repairs.
                  type: array
                  items:
                    type: object
                    required: [username, change, count, repairedAt]
                    properties:
                      username:
                        description: The user's name in the database.
                        type: string
                      change:
                        description: What the last repair undid, such as `Unlocked` or `Password`.
                        type: string
                      count:
                        description: The number of repairs in a row that were less than 30 minutes apart.
                        type: integer
                      repairedAt:
                        description: The time of the last repair.
                        type: string
                        format: date-time
                poolerAuth:
                  description: Present if `spec.server.poolerAuth` is set. See docs/pgbouncer.md.
                  type: object
                  required: [settings]
                  properties:
                    settings:
                      description: The lines to add to `pgbouncer.ini`. They contain no password.
                      type: string
                    message:
                      description: Why the operator cannot maintain the table, and what to do. Absent if the table is ready.
                      type: string
                conditions:
                  description: The state of the AccountSet as a whole.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: >-
                          `Ready`, `Stalled` or `RepeatedRepairs`. `Stalled` appears only while a user or a team is `Failed`, so
                          that GitOps tools stop waiting. `RepeatedRepairs` appears while the operator keeps repairing the same
                          user, and does not affect `Ready`.
                        type: string
                      status:
                        description: Whether the condition holds. The operator writes only `True` or `False`.
                        type: string
                        enum: ["True", "False", Unknown]
                      reason:
                        description: >-
                          The cause in one word, such as `Applied` or `Unreachable`. See docs/reference/accountset.md#reasons.
                        type: string
                      message:
                        description: >-
                          What is wrong and what to do. If nothing is wrong, it has the number of users and one warning.
                        type: string
                      observedGeneration:
                        description: The `metadata.generation` that the condition describes.
                        type: integer
                        format: int64
                      lastTransitionTime:
                        description: The time at which the condition's `status` last changed.
                        type: string
                        format: date-time
