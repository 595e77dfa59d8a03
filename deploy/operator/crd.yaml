# `mintonce check` applies these rules too. When you add a `pattern`, describe it in cli/shared/manifests/crd/patterns.ts.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: accountsets.delivery.credentials.cozystack.io
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
  # Deleting the definition would delete every AccountSet. Argo CD never prunes a CRD.
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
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
            An AccountSet manages users in a PostgreSQL, MySQL or MariaDB server and provides a Credential for each user. Its name
            is limited to 63 characters. See docs/databases/accountsets.md.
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
              description: The database server and its desired users.
              type: object
              required: [server]
              # The API server evaluates every rule again for each write of the status, which confirms a password. A rule that
              # has nested loops therefore skips an unchanged value. A single loop costs less than that comparison.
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
                    !has(self.server.database) || !self.server.database.matches('(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$') ||
                    !(has(self.server.createDatabase) && self.server.createDatabase || has(self.accounts) && self.accounts.exists(a, has(a.access)))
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
                    !has(self.teams) || !has(self.accounts) || oldSelf.hasValue() && self == oldSelf.value() ||
                    self.accounts.all(a, !self.teams.exists(t, t.name in [a.name]))
                  optionalOldSelf: true
                  message: a team and an account have the same name. Rename one of them
                  fieldPath: .teams
                - rule: >-
                    !has(self.teams) || !has(self.accounts) || oldSelf.hasValue() && self == oldSelf.value() || self.accounts.all(a,
                    a.?users.orValue(has(a.deliverTo) ? 2 : 1) == 1 && !a.?dualPassword.orValue(false) ||
                    !self.teams.exists(t, t.name in [a.name + '-a', a.name + '-b']))
                  optionalOldSelf: true
                  message: an account with two users or dualPassword takes the names NAME-a and NAME-b, so no team may have them
                  fieldPath: .teams
              properties:
                server:
                  description: >-
                    The database server and the operator's connection settings. Fields set here take precedence over the admin
                    Secret.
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
                      description: The type of database server. This field is immutable.
                      type: string
                      maxLength: 16
                      enum: [postgresql, mysql, mariadb]
                      x-kubernetes-validations:
                        - rule: self == oldSelf
                          message: cannot change, because the stored verifiers fit only one engine. Create another AccountSet
                    adminSecret:
                      description: >-
                        The name of the Secret that contains the admin credentials. It must be in the same namespace as the
                        AccountSet. The operator rereads it every 30 seconds and after any failure, so changes do not require a
                        restart. See docs/reference/accountset.md#the-admin-secret for its keys.
                      type: string
                      maxLength: 253
                      pattern: &subdomain ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    adminSecretKeys:
                      description: Overrides the names of the keys in the admin Secret.
                      type: object
                      properties:
                        username:
                          description: The key that contains the username.
                          type: string
                          pattern: &key '^[-._a-zA-Z0-9]{1,253}$'
                        password:
                          description: The key that contains the password.
                          type: string
                          pattern: *key
                        host:
                          description: The key that contains the host.
                          type: string
                          pattern: *key
                        port:
                          description: The key that contains the port.
                          type: string
                          pattern: *key
                        database:
                          description: The key that contains the database name.
                          type: string
                          pattern: *key
                    adminUser:
                      description: The name of the admin user. Set it if the admin Secret contains only a password.
                      type: string
                      minLength: 1
                      maxLength: 128
                    host:
                      description: >-
                        The host of the primary server. It should not be a connection pooler such as PgBouncer. Defaults to the host
                        in the admin Secret. A name without a dot, other than `localhost`, refers to a Service in the same
                        namespace. For example, `orders-rw` in the namespace `db` resolves to `orders-rw.db.svc`.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^([-.\\w]+|[0-9a-fA-F.]*(:[0-9a-fA-F.]*){2,})$')
                          message: must be a hostname or an IP address. The port belongs in spec.server.port
                    port:
                      description: >-
                        The port of the server. Defaults to the port in the admin Secret, or otherwise to 5432 for PostgreSQL and
                        3306 for MySQL and MariaDB.
                      type: integer
                      minimum: 1
                      maximum: 65535
                    database:
                      description: >-
                        The application's database. Defaults to the database in the admin Secret. The status shows a warning if
                        the database does not exist. On MySQL and MariaDB, the operator can detect this only if the admin user has
                        a privilege on that database name.
                      type: string
                      minLength: 1
                      maxLength: 64
                    createDatabase:
                      description: >-
                        If true, the operator creates `spec.server.database` if it is missing. It never recreates a database that
                        it has seen before, and never alters or drops it. See docs/databases/access-levels.md.
                      type: boolean
                    additionalDatabases:
                      description: >-
                        Other databases that the application uses. Access levels and `createDatabase` apply to all of them. The
                        account address includes only `spec.server.database`. See docs/databases/access-levels.md.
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
                        PostgreSQL only. The roles that own the objects in an existing database. The `read` and `write` access
                        levels cover the objects of each role. `owner` acts as the first role that is not an administrator, unless
                        the operator has already selected a role. The operator never changes the owner of an object. See
                        docs/databases/access-levels.md.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 63}
                    adminDatabase:
                      description: PostgreSQL only. The database that the operator connects to. Defaults to `postgres`.
                      type: string
                      minLength: 1
                      maxLength: 63
                    clientHost:
                      description: >-
                        The `HOST` or `HOST:PORT` that clients connect to, such as a connection pooler. It becomes part of the
                        account address, for example `postgresql://orders.db.svc:5432/app`. Defaults to the host and port that the
                        operator connects to. A name without a dot refers to a Service in the same namespace. See
                        docs/mint-service/accounts-and-engines.md#connection-address.
                      type: string
                      maxLength: 260
                      pattern: &hostAndPort ^([-.\w]+|\[[0-9a-fA-F:.]+\])(:[1-9][0-9]{0,4})?$
                    replicas:
                      description: >-
                        The replicas of the server, each as `HOST` or `HOST:PORT`. A hostname covers all of its IP addresses,
                        which may include the primary. The operator counts sessions on these servers and terminates them when a
                        password is revoked. A name without a dot refers to a Service in the same namespace. If the primary
                        reports more replicas than this list resolves to, the operator warns, and on PostgreSQL, `kubectl revoke`
                        fails because sessions may survive there. An empty list states that no replica serves clients. MySQL and
                        MariaDB cannot distinguish a replica from other binary log consumers such as Debezium. See
                        docs/databases/accountsets.md#replicas-and-clusters.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 260
                        pattern: *hostAndPort
                    clusterName:
                      description: >-
                        A name for this Kubernetes cluster, for clusters that share a server on purpose. With a unique name, each copy
                        of the AccountSet has its own users. Otherwise, only one cluster manages them. This field is immutable. See
                        docs/operations/backup-and-restore.md.
                      type: string
                      maxLength: 63
                      pattern: &label ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    allowOpenSessions:
                      description: >-
                        If true, the operator continues even if the admin user cannot terminate sessions. Revoking a password then
                        locks the user but leaves its sessions open. See
                        docs/databases/admin-user.md#if-the-admin-user-cannot-terminate-sessions.
                      type: boolean
                    tls:
                      description: The TLS settings for connections from the operator to the server.
                      type: object
                      x-kubernetes-validations:
                        - rule: "!has(self.caSecret) || self.?mode.orValue('verify-full') in ['verify-full', 'verify-ca']"
                          message: caSecret needs the mode verify-full or verify-ca. The other modes do not check the certificate
                      properties:
                        mode:
                          description: >-
                            `verify-full` (the default) verifies the server certificate and hostname. `verify-ca` verifies only
                            that your CA signed the certificate, and requires a `ca.crt`. Use it for certificates that do not
                            include the hostname, such as the one that MySQL generates. `require` encrypts the connection without
                            verification. `disable` turns encryption off.
                          type: string
                          maxLength: 16
                          enum: [verify-full, require, disable, verify-ca]
                        caSecret:
                          description: >-
                            The name of a Secret in the same namespace that contains the server's CA certificate in the key
                            `ca.crt`. Defaults to that key of the admin Secret. Requires the mode `verify-full` or `verify-ca`.
                          type: string
                          maxLength: 253
                          pattern: *subdomain
                    clientTLS:
                      description: >-
                        The TLS settings for clients. Logins, `kubectl mint` and the web UI pass the mode and the CA to clients.
                        Defaults to the mode and the CA of `spec.server.tls`, unless that mode is `disable`, `clientHost` is a loopback
                        address, or the users already have passwords without TLS. See docs/databases/tls-for-clients.md.
                      type: object
                      required: [mode]
                      x-kubernetes-validations:
                        - rule: "!has(self.caSecret) || self.mode in ['verify-full', 'verify-ca']"
                          message: caSecret needs the mode verify-full or verify-ca. The other modes do not check the certificate
                      properties:
                        mode:
                          description: >-
                            The TLS mode for clients. With `unspecified`, URIs have no TLS option, and each client uses its own
                            default, which is often plaintext. The other values have the same meaning as in `spec.server.tls.mode`.
                          type: string
                          maxLength: 16
                          enum: [verify-full, verify-ca, require, disable, unspecified]
                        caSecret:
                          description: >-
                            The name of a Secret in the same namespace that contains the CA certificate for clients in the key
                            `ca.crt`, such as the CA of a pooler. Defaults to the CA that the operator uses. Requires the mode
                            `verify-full` or `verify-ca`.
                          type: string
                          maxLength: 253
                          pattern: *subdomain
                    adminAuth:
                      description: >-
                        The type of credential in the admin Secret. `password` (the default) is an ordinary password. `token` is a
                        short-lived token from a cloud provider, which a CronJob must refresh, and requires the TLS mode
                        `verify-full` or `verify-ca`. See docs/databases/admin-user.md.
                      type: string
                      maxLength: 16
                      enum: [password, token]
                    poolerAuth:
                      description: >-
                        On PostgreSQL, maintains a table of usernames and verifiers in the admin database, which
                        PgBouncer reads with `auth_query`. Use it if PgBouncer cannot read `pg_shadow`, as on managed services.
                        See docs/databases/pgbouncer.md.
                      type: object
                      required: [user]
                      properties:
                        user:
                          description: >-
                            PgBouncer's `auth_user`. Only this user can look up the AccountSet's verifiers. It must exist, and
                            must not be the admin user or an account.
                          type: string
                          minLength: 1
                          maxLength: 63
                    tunnel:
                      description: >-
                        The Service through which `kubectl mint` opens a tunnel to the server, such as a relay to a private
                        database. Applications do not use it. See docs/databases/managed-services.md.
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
                    The accounts to manage. An entry for a person creates one account, and an entry for an application creates
                    two. Each account has its own Secret and Credential. When you remove an entry, the operator locks its users
                    and deletes their Secrets. It keeps a password that a Login uses until that Login is gone too.
                  type: array
                  maxItems: 100
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - rule: >-
                        oldSelf.hasValue() && self == oldSelf.value() ||
                        self.all(a, a.?users.orValue(has(a.deliverTo) ? 2 : 1) == 1 ||
                        !self.exists(b, b.name in [a.name + '-a', a.name + '-b']))
                      optionalOldSelf: true
                      message: an account with two users takes the names NAME-a and NAME-b, so no other account may have them
                    - rule: >-
                        oldSelf.hasValue() && self == oldSelf.value() ||
                        self.all(a, !has(a.username) ||
                        self.exists_one(b, (has(b.username) ? b.username : b.name) in [a.username]))
                      optionalOldSelf: true
                      message: two accounts have the same username
                    - rule: >-
                        oldSelf.hasValue() && self == oldSelf.value() ||
                        self.all(a, !a.?dualPassword.orValue(false) ||
                        !self.exists(b, b.name in [a.name + '-a', a.name + '-b']))
                      optionalOldSelf: true
                      message: an account with dualPassword takes the names NAME-a and NAME-b, so no other account may have them
                  items:
                    type: object
                    required: [name]
                    x-kubernetes-validations:
                      - rule: "(has(self.username) ? self.username : self.name) in [has(oldSelf.username) ? oldSelf.username : oldSelf.name]"
                        message: username cannot change. Add an account with another name, and then remove this one
                      - rule: "!has(self.maxTTL) || !has(self.deliverTo)"
                        message: maxTTL and deliverTo do not combine, because expiry would lock the application out
                      - rule: "!has(self.notAfter) || !has(self.deliverTo)"
                        message: notAfter and deliverTo do not combine, because expiry would lock the application out
                      - rule: "!has(self.access) || !(has(self.role) || has(self.privileges))"
                        message: access does not combine with role or privileges. Keep one of them
                      - rule: self.?dualPassword.orValue(false) == oldSelf.?dualPassword.orValue(false)
                        message: dualPassword cannot change. Replace this account with one that has another name and the same username
                      - rule: "!self.?dualPassword.orValue(false) || !has(self.users)"
                        message: dualPassword and users do not combine, because dualPassword means one user with two passwords
                    properties:
                      name:
                        description: >-
                          The name of the entry, consisting of lowercase letters, digits and `-`. In the AccountSet `orders`, the
                          entry `jane` has the Credential `orders.jane` and the user `jane`. With two users, these names have the
                          suffixes `-a` and `-b`.
                        type: string
                        maxLength: 63
                        pattern: *label
                      username:
                        description: >-
                          The database username, if it differs from `name`. Use it for names such as `app_user` that are not valid
                          in a Credential name. With two users, `-a` and `-b` are appended. This field is immutable.
                        type: string
                        minLength: 1
                        maxLength: 128
                      users:
                        description: >-
                          The number of users. Defaults to 2 with `deliverTo`, which allows zero-downtime rotation between
                          alternating users, and to 1 otherwise. On PostgreSQL, set it to 1 if the application requires a fixed
                          username. See docs/applications/logins-and-rotation.md#use-a-single-account.
                        type: integer
                        minimum: 1
                        maximum: 2
                      access:
                        description: >-
                          The access level in `spec.server.database`. `read` allows reading current and future tables, `write`
                          also allows modifying rows, and `owner` also allows changing the schema. Mutually exclusive with `role`
                          and `privileges`. See docs/databases/access-levels.md.
                        type: string
                        maxLength: 8
                        enum: [read, write, owner]
                      role:
                        description: >-
                          PostgreSQL only. The role that the user acts as in every session, including through a pooler. This role
                          owns the objects that the user creates.
                        type: string
                        minLength: 1
                        maxLength: 63
                      memberOf:
                        description: PostgreSQL and MySQL only. The roles whose privileges the user inherits.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, minLength: 1, maxLength: 63}
                      privileges:
                        description: >-
                          MySQL and MariaDB only. The privileges of the user on `spec.server.database`, such as `SELECT` or `ALL`.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, maxLength: 32, pattern: '^[A-Za-z]+( [A-Za-z]+)*$'}
                      deliverTo:
                        description: The Login that is allowed to receive the passwords, as `NAMESPACE/NAME`.
                        type: string
                        maxLength: 127
                        x-kubernetes-validations:
                          - rule: self.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                            message: must be the NAMESPACE/NAME of a Login
                      maxTTL:
                        description: >-
                          The maximum TTL of a minted password, such as `30m` or `30d`. Must be at least `10s`. Mutually
                          exclusive with `deliverTo`. See docs/people/offboarding-and-access-reviews.md.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations: &ttl
                          # CEL's `duration` has no days. An hour in place of a day is still above the minimum.
                          - rule: self.matches('^([0-9]{1,4}d|[0-9]{1,6}[hms])+$') && duration(self.replace('d', 'h')) >= duration('10s')
                            message: must be a duration of at least 10s, in d, h, m and s, such as 30m or 30d
                      notAfter:
                        description: >-
                          The end date of the account, as an RFC 3339 time with a zone, such as `2030-06-28T17:00:00Z`. At that time,
                          its password expires and its sessions are terminated, and no password can be minted afterward. Moving or
                          removing the date never restores a password. Mutually exclusive with `deliverTo`. See
                          docs/people/offboarding-and-access-reviews.md.
                        type: string
                        maxLength: 40
                        x-kubernetes-validations: &time
                          # For a day that does not exist, `timestamp` fails or returns another day, depending on the implementation.
                          - rule: >-
                              self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3])(:[0-5][0-9]){2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$') &&
                              timestamp(self) > timestamp('0001-01-01T00:00:00Z') &&
                              string(timestamp(self.substring(0, 10) + 'T00:00:00Z')).startsWith(self.substring(0, 10))
                            message: must be a date with a time and a zone, such as 2030-06-28T17:00:00Z or 2030-06-28T17:00:00+02:00
                      adopt:
                        description: >-
                          If true, the operator takes over an existing user. The user keeps its password until you first mint or
                          revoke one. See docs/databases/importing-an-existing-database.md.
                        type: boolean
                      dualPassword:
                        description: >-
                          MySQL and MariaDB only. If true, the `-a` and `-b` Credentials are two passwords of a single user, and
                          the username stays the same during a rotation. This field is immutable, and mutually exclusive with
                          `users`. See docs/applications/logins-and-rotation.md.
                        type: boolean
                      requireReason:
                        description: >-
                          If true, mint requests must include a reason, for example with `kubectl mint --reason`. Revocations and
                          Logins never require a reason.
                        type: boolean
                teams:
                  description: >-
                    Groups of people. Everyone who mints the Credential of a team gets a personal user with the privileges of that
                    team. An AccountSet can have teams without any accounts. When you remove a team, the operator locks the users
                    of its members and deletes their Secrets. See docs/people/teams.md.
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
                          The name of the team, consisting of lowercase letters, digits and `-`. In the AccountSet `orders`, the
                          team `analysts` has the Credential `orders.analysts`. It must differ from the names in `spec.accounts`.
                        type: string
                        maxLength: 63
                        pattern: *label
                      access:
                        description: >-
                          The access level of each member in `spec.server.database`, with the same values as for an account.
                          Mutually exclusive with `role` and `privileges`. See docs/databases/access-levels.md.
                        type: string
                        maxLength: 8
                        enum: [read, write, owner]
                      role:
                        description: >-
                          PostgreSQL only. The role that each member acts as. This role owns the objects that members create.
                        type: string
                        minLength: 1
                        maxLength: 63
                      memberOf:
                        description: PostgreSQL and MySQL only. The roles whose privileges each member inherits.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, minLength: 1, maxLength: 63}
                      privileges:
                        description: >-
                          MySQL and MariaDB only. The privileges of each member on `spec.server.database`, such as `SELECT`.
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: set
                        items: {type: string, maxLength: 32, pattern: '^[A-Za-z]+( [A-Za-z]+)*$'}
                      maxTTL:
                        description: >-
                          The maximum TTL of a member's password, such as `8h`. Must be at least `10s`. It is required because
                          Kubernetes cannot detect when someone leaves a group. See docs/people/offboarding-and-access-reviews.md.
                        type: string
                        maxLength: 32
                        x-kubernetes-validations: *ttl
                      notAfter:
                        description: >-
                          The end date of the team, as an RFC 3339 time with a zone, such as `2030-06-28T17:00:00Z`. At that time, the
                          passwords of all members expire and their sessions are terminated, and no password can be minted afterward.
                          Moving or removing the date never restores a password. See docs/people/offboarding-and-access-reviews.md.
                        type: string
                        maxLength: 40
                        x-kubernetes-validations: *time
                      requireReason:
                        description: >-
                          If true, mint requests must include a reason, for example with `kubectl mint --reason`. Revocations
                          never require a reason.
                        type: boolean
            status:
              description: The observed state of the database.
              type: object
              # GitOps tools would consider an AccountSet without a status to be ready.
              default: {observedGeneration: -1}
              properties:
                observedGeneration:
                  description: >-
                    The `metadata.generation` that this status describes, or -1 if the operator has not yet reconciled the
                    AccountSet.
                  type: integer
                  format: int64
                users:
                  description: The state of the database user of each account.
                  type: array
                  items:
                    type: object
                    required: [credential, username, state]
                    properties:
                      credential:
                        description: The name of the Credential for this user.
                        type: string
                      username:
                        description: The database username.
                        type: string
                      secretVersion:
                        description: The `resourceVersion` of the account Secret that `state` describes.
                        type: string
                      state:
                        description: >-
                          `Applied` means that the database matches the account Secret. `Pending` means that the operator will
                          retry automatically, for example when the server is down. `Failed` means that manual intervention is
                          required. While the operator cannot use the server, an applied user remains `Applied` until its account Secret
                          changes.
                        type: string
                        enum: [Applied, Pending, Failed]
                      message:
                        description: >-
                          Why the user is not applied, and how to fix it. For example, it includes any `GRANT` statement that the
                          admin user requires.
                        type: string
                      warnings:
                        description: >-
                          Problems that do not prevent the user from being applied, but may cause unexpected results when
                          connecting, running queries or revoking the password.
                        type: array
                        items: {type: string}
                      missingRights:
                        description: >-
                          The objects that the access level cannot read or write. The Credential also shows this field. See
                          `warnings` for the fix.
                        type: string
                      bypasses:
                        description: >-
                          On PostgreSQL, the kinds of objects through which the access level can exceed its limits: `Partition`,
                          `DefinerRoutine` or `View`. For each, `warnings` names the objects and has the SQL that closes or accepts
                          them.
                        type: array
                        items: {type: string}
                      unequalUsers:
                        description: >-
                          How the two users of the entry differ, if a rotation could break the application. The Credential also
                          shows this field. The `warnings` of the first user have the complete fix. See
                          docs/applications/rotation-problems.md#unequal-users.
                        type: string
                      exclusiveAccess:
                        description: >-
                          The grants, roles, policies and `pg_hba.conf` rules that this user has and the other user of the entry
                          lacks. While it is present, a Login does not start a scheduled rotation away from this user. The
                          Credential also shows this field. See `unequalUsers` for the fix.
                        type: string
                      blockingCode:
                        description: >-
                          On MariaDB, an event or a procedure of a Login's user that would block the revocation of its password.
                          The Credential also shows this field. See `warnings` for the fix.
                        type: string
                      hasOtherPassword:
                        description: >-
                          True if the user can log in with a password that the account Secret does not have, for example after
                          `adopt` or the deletion of the Secret. Present only if no password has been minted yet, or with `hasStalePassword`.
                        type: boolean
                      hasStalePassword:
                        description: >-
                          True if the password is not applied because the account was revoked after it was minted. See
                          docs/operations/backup-and-restore.md#revoked-passwords.
                        type: boolean
                      isEndedByDeletion:
                        description: >-
                          True if the password is stale because the AccountSet was deleted. The locked user counts as `Applied`.
                        type: boolean
                      hasRetiredPassword:
                        description: >-
                          True if a rotation had retired the password, and a restore has brought it back. The password works, and
                          its Login rotates once. The Credential also shows this field.
                        type: boolean
                      expiredAt:
                        description: >-
                          The time at which the operator ended the password because of `notAfter`. The password stays expired if the
                          date is moved or removed.
                        type: string
                        format: date-time
                      staysLocked:
                        description: >-
                          True if an unfinished revocation keeps the user locked, so that none of its passwords works. The
                          Credential also shows this field. See `message` for the cause.
                        type: boolean
                      keepsSessions:
                        description: >-
                          True if revoking the password does not terminate the sessions of this user. See
                          `spec.server.allowOpenSessions`.
                        type: boolean
                      uncheckedReplicas:
                        description: >-
                          The replicas on which a revoked password and its sessions may still work, although the primary is up to
                          date. See docs/installation/production-checklist.md#an-unavailable-replica.
                        type: array
                        items:
                          type: string
                      afterRevoke:
                        description: >-
                          Whether the sessions of the user were terminated. Present with `dualPassword` if this password is
                          revoked and the user remains unlocked because it has another one. See docs/applications/logins-and-rotation.md.
                        type: string
                        enum: [SessionsEnded, SessionsKept]
                      sessions:
                        description: The open sessions of the user. Present only while both passwords of a Login work.
                        type: object
                        required: [count, addresses, checkedAt]
                        properties:
                          count:
                            description: The number of sessions.
                            type: integer
                          addresses:
                            description: Up to five client addresses of these sessions.
                            type: array
                            items: {type: string}
                          checkedAt:
                            description: The time at which the operator counted the sessions.
                            type: string
                            format: date-time
                teams:
                  description: >-
                    The state of each team, with one entry per team regardless of its size. Members are not listed in
                    `status.users` and do not affect whether the AccountSet is ready.
                  type: array
                  items:
                    type: object
                    required: [name, credential, state, people]
                    properties:
                      name:
                        description: >-
                          The name of the team. A team that was removed from `spec.teams` remains listed until its last member is
                          locked.
                        type: string
                      credential:
                        description: The name of the Credential for this team.
                        type: string
                      secretVersion:
                        description: The `resourceVersion` of the team's Secret that `state` describes.
                        type: string
                      state:
                        description: >-
                          The state of the team's Secret and privileges, which problems with individual members do not affect.
                          `Pending` means that the operator will retry automatically, or is still applying a change to the
                          members. `Failed` means that manual intervention is required.
                        type: string
                        enum: [Applied, Pending, Failed]
                      message:
                        description: Why the team is not applied, and how to fix it.
                        type: string
                      warnings:
                        description: >-
                          Problems that do not prevent the team from being applied. Each is listed once, regardless of how many
                          members it affects. An additional warning names the first member with an individual problem and counts
                          the others.
                        type: array
                        items: {type: string}
                      missingRights:
                        description: >-
                          The objects that the access level cannot read or write. The Credentials of the team also show this
                          field. See `warnings` for the fix.
                        type: string
                      bypasses:
                        description: >-
                          On PostgreSQL, the kinds of objects through which the access level can exceed its limits: `Partition`,
                          `DefinerRoutine` or `View`. For each, `warnings` names the objects and has the SQL that closes or accepts
                          them.
                        type: array
                        items: {type: string}
                      keepsSessions:
                        description: >-
                          True if revoking a member's password does not terminate their sessions. See
                          `spec.server.allowOpenSessions`.
                        type: boolean
                      mayHaveLostMembers:
                        description: >-
                          True if a member's Secret may have been deleted, and the operator has yet to find and lock their user.
                        type: boolean
                      people:
                        description: The number of members who have an account. Run `kubectl get credentials` to list them.
                        type: integer
                      appliedVersions:
                        description: >-
                          A space-separated list with the `resourceVersion` of each applied member Secret. The mint service uses
                          it to compute the `Applied` condition of their Credentials.
                        type: string
                      uncheckedReplicas:
                        description: The replicas on which a revoked password of a member and its sessions may still work.
                        type: array
                        items:
                          type: string
                      uncheckedVersions:
                        description: >-
                          A space-separated list with the `resourceVersion` of each member Secret that `uncheckedReplicas` applies
                          to.
                        type: string
                      staleVersions:
                        description: >-
                          A space-separated list with the `resourceVersion` of each member Secret whose password is not applied
                          because the account was revoked after it was minted.
                        type: string
                      endedByDeletionVersions:
                        description: Those of `staleVersions` whose password ended when the AccountSet was deleted.
                        type: string
                      expired:
                        description: The passwords of members that the operator has ended because of `notAfter`.
                        type: array
                        items:
                          type: object
                          required: [at, versions]
                          properties:
                            at:
                              description: The time at which the operator ended them.
                              type: string
                              format: date-time
                            versions:
                              description: A space-separated list with the `resourceVersion` of each of their Secrets.
                              type: string
                      unapplied:
                        description: Up to 20 members whose latest password or revocation is not applied, with failures first.
                        type: array
                        items:
                          type: object
                          required: [credential, state]
                          properties:
                            credential:
                              description: The name of the member's Credential.
                              type: string
                            secretVersion:
                              description: The `resourceVersion` of the member's Secret.
                              type: string
                            state:
                              description: >-
                                `Pending` means that the operator will retry automatically. `Failed` means that manual
                                intervention is required.
                              type: string
                              enum: [Pending, Failed]
                            message:
                              description: Why the change is not applied, and how to fix it.
                              type: string
                strayUsers:
                  description: >-
                    Up to 20 users that can log in without an entry, and have the name of a former user, or the ownership marker of
                    this AccountSet or of a deleted one. See docs/reference/database-users.md#removed-users-that-reappear.
                  type: array
                  items:
                    type: object
                    required: [username, message]
                    properties:
                      username:
                        description: The database username.
                        type: string
                      state:
                        description: >-
                          Present if the operator failed to lock the user. `Pending` means that it will retry automatically.
                          `Failed` means that manual intervention is required.
                        type: string
                        enum: [Pending, Failed]
                      accountSet:
                        description: The deleted AccountSet to which the user belonged. Absent for a user of this AccountSet.
                        type: string
                      message:
                        description: How to revoke the password of this user.
                        type: string
                removed:
                  description: >-
                    The users and teams that were removed from this AccountSet. If one of these users can log in again, for
                    example after a database restore, the operator locks it again.
                  type: object
                  properties:
                    users:
                      description: The users of the last 200 accounts that were removed from `spec.accounts`.
                      type: array
                      items:
                        type: object
                        required: [username, revokeId]
                        properties:
                          username:
                            description: The database username.
                            type: string
                          revokeId:
                            description: The ID of the revocation that locked the user.
                            type: string
                    teams:
                      description: The names of the last 200 teams that were removed from `spec.teams`.
                      type: array
                      items: {type: string}
                    teamTimes:
                      description: >-
                        When those teams were removed. The operator does not revoke passwords that were set after that time.
                      type: array
                      items:
                        type: object
                        required: [name, removedAt]
                        properties:
                          name:
                            description: The name of the team.
                            type: string
                          removedAt:
                            description: The time at which its last member was locked.
                            type: string
                            format: date-time
                otherUsers:
                  description: >-
                    The users that can log in to the application's databases but are not managed by any AccountSet, including the
                    admin user. This is not a warning, because every server has such users.
                  type: object
                  required: [count]
                  properties:
                    count:
                      description: The number of such users.
                      type: integer
                    names:
                      description: The first 20 of these users, sorted by name.
                      type: array
                      items: {type: string}
                    orphaned:
                      description: >-
                        Up to 20 of them whose ownership marker names an AccountSet that does not exist in this cluster, or that
                        manages another server. See docs/reference/database-users.md#who-can-log-in.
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
                    Up to 20 users that were modified externally and repaired by the operator. An entry remains until a later
                    repair replaces the list. See docs/reference/database-users.md#repairs.
                  type: array
                  items:
                    type: object
                    required: [username, change, count, repairedAt]
                    properties:
                      username:
                        description: The database username.
                        type: string
                      change:
                        description: The change that the last repair reverted, such as `Unlocked` or `Password`.
                        type: string
                      count:
                        description: The number of consecutive repairs that were less than 30 minutes apart.
                        type: integer
                      repairedAt:
                        description: The time of the last repair.
                        type: string
                        format: date-time
                poolerAuth:
                  description: Present if `spec.server.poolerAuth` is set. See docs/databases/pgbouncer.md.
                  type: object
                  required: [settings]
                  properties:
                    settings:
                      description: The lines to add to `pgbouncer.ini`. They contain no password.
                      type: string
                    message:
                      description: Why the operator cannot maintain the table, and what to do. Absent if the table is ready.
                      type: string
                replicas:
                  description: >-
                    The replicas on which the operator cannot terminate sessions. Absent if there are none, or if it cannot terminate
                    sessions on any server. Unchanged while it cannot use the server.
                  type: object
                  properties:
                    unlisted:
                      description: >-
                        The number of replicas that the primary reports beyond those in `spec.server.replicas`. Absent if that is
                        an empty list. See docs/databases/accountsets.md#replicas-and-clusters.
                      type: integer
                    unreachable:
                      description: Why the operator cannot use one of the listed replicas, and what to do.
                      type: string
                adminUserId:
                  description: >-
                    An opaque ID of the running server and the admin user. AccountSets with the same ID share an admin user, which
                    `mintonce rotate-admin` checks. It changes when the server restarts, and is absent while the operator cannot use
                    the server.
                  type: string
                adminIsSuperuser:
                  description: >-
                    Whether the admin user is a superuser or, on PostgreSQL, a member of one. On MySQL and MariaDB, this means that it has
                    `SUPER` or `ALL PRIVILEGES` on `*.*`.
                    The master user of a managed service is not a superuser. Absent until the operator has been able to use the server, and
                    unchanged while it cannot. See docs/databases/admin-user.md.
                  type: boolean
                cluster:
                  description: >-
                    Whether this cluster holds the users. Absent until the operator has read their ownership markers and the namespace
                    `kube-system`. See docs/operations/backup-and-restore.md.
                  type: object
                  required: [id]
                  properties:
                    id:
                      description: The ID of this cluster, which is the UID of the namespace `kube-system`.
                      type: string
                    heldAt:
                      description: >-
                        The host and port at which this cluster has last held the users. If the markers there stop listing this cluster, as
                        after a restore of the database, it takes the users back.
                      type: string
                    takeOver:
                      description: >-
                        Present if another cluster holds the users. If this cluster replaces that one, set the annotation
                        `credentials.cozystack.io/take-over` to this value. A separate environment needs
                        `spec.server.clusterName` instead.
                      type: string
                    isShared:
                      description: >-
                        True if this cluster keeps managing the users although another one holds them, because it already did before their
                        markers named a cluster.
                      type: boolean
                inheritedClientTLS:
                  description: >-
                    The TLS mode that clients inherit from `spec.server.tls`. Absent if `spec.server.clientTLS` is set, or if
                    they inherit nothing.
                  type: string
                  enum: [verify-full, verify-ca, require]
                needsClientTLS:
                  description: >-
                    True if clients do not inherit TLS because the users already had passwords without it. Set
                    `spec.server.clientTLS`. See docs/databases/tls-for-clients.md.
                  type: boolean
                conditions:
                  description: The overall state of the AccountSet.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: >-
                          `Ready`, `Stalled` or `RepeatedRepairs`. `Stalled` is present only while a user or team is `Failed`, and
                          tells GitOps tools to stop waiting. `RepeatedRepairs` is present while the operator keeps repairing the
                          same user, and does not affect `Ready`.
                        type: string
                      status:
                        description: The status of the condition. The operator sets only `True` or `False`.
                        type: string
                        enum: ["True", "False", Unknown]
                      reason:
                        description: >-
                          A machine-readable reason, such as `Applied` or `Unreachable`. See docs/reference/accountset.md#reasons.
                        type: string
                      message:
                        description: >-
                          A description of the problem and how to fix it. If there is no problem, it contains the number of users
                          and up to one warning.
                        type: string
                      observedGeneration:
                        description: The `metadata.generation` that the condition describes.
                        type: integer
                        format: int64
                      lastTransitionTime:
                        description: The time at which the `status` of the condition last changed.
                        type: string
                        format: date-time
