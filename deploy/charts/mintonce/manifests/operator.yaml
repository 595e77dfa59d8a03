# Generated from deploy/operator by "npm run chart". Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: accountsets.delivery.credentials.cozystack.io
spec:
  group: delivery.credentials.cozystack.io
  names:
    kind: AccountSet
    plural: accountsets
    singular: accountset
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.server.engine
      name: Engine
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: An AccountSet manages users in a PostgreSQL, MySQL or MariaDB
          server and provides a Credential for each user. Its name is limited to 63
          characters. See docs/databases/accountsets.md.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: The database server and its desired users.
            properties:
              accounts:
                description: The accounts to manage. An entry for a person creates
                  one account, and an entry for an application creates two. Each account
                  has its own Secret and Credential. When you remove an entry, the
                  operator locks its users and deletes their Secrets. It keeps a password
                  that a Login uses until that Login is gone too.
                items:
                  properties:
                    access:
                      description: The access level in `spec.server.database`. `read`
                        allows reading current and future tables, `write` also allows
                        modifying rows, and `owner` also allows changing the schema.
                        Mutually exclusive with `role` and `privileges`. See docs/databases/access-levels.md.
                      enum:
                      - read
                      - write
                      - owner
                      maxLength: 8
                      type: string
                    adopt:
                      description: If true, the operator takes over an existing user.
                        The user keeps its password until you first mint or revoke
                        one. See docs/databases/importing-an-existing-database.md.
                      type: boolean
                    deliverTo:
                      description: The Login that is allowed to receive the passwords,
                        as `NAMESPACE/NAME`.
                      maxLength: 127
                      type: string
                      x-kubernetes-validations:
                      - message: must be the NAMESPACE/NAME of a Login
                        rule: self.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                    dualPassword:
                      description: MySQL and MariaDB only. If true, the `-a` and `-b`
                        Credentials are two passwords of a single user, and the username
                        stays the same during a rotation. This field is immutable,
                        and mutually exclusive with `users`. See docs/applications/logins-and-rotation.md.
                      type: boolean
                    maxTTL:
                      description: The maximum TTL of a minted password, such as `30m`
                        or `30d`. Must be at least `10s`. Mutually exclusive with
                        `deliverTo`. See docs/people/offboarding-and-access-reviews.md.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: must be a duration of at least 10s, in d, h, m and
                          s, such as 30m or 30d
                        rule: self.matches('^([0-9]{1,4}d|[0-9]{1,6}[hms])+$') &&
                          duration(self.replace('d', 'h')) >= duration('10s')
                    memberOf:
                      description: PostgreSQL and MySQL only. The roles whose privileges
                        the user inherits.
                      items:
                        maxLength: 63
                        minLength: 1
                        type: string
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: set
                    name:
                      description: The name of the entry, consisting of lowercase
                        letters, digits and `-`. In the AccountSet `orders`, the entry
                        `jane` has the Credential `orders.jane` and the user `jane`.
                        With two users, these names have the suffixes `-a` and `-b`.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    notAfter:
                      description: The end date of the account, as an RFC 3339 time
                        with a zone, such as `2030-06-28T17:00:00Z`. At that time,
                        its password expires and its sessions are terminated, and
                        no password can be minted afterward. Moving or removing the
                        date never restores a password. Mutually exclusive with `deliverTo`.
                        See docs/people/offboarding-and-access-reviews.md.
                      maxLength: 40
                      type: string
                      x-kubernetes-validations:
                      - message: must be a date with a time and a zone, such as 2030-06-28T17:00:00Z
                          or 2030-06-28T17:00:00+02:00
                        rule: self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3])(:[0-5][0-9]){2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$')
                          && timestamp(self) > timestamp('0001-01-01T00:00:00Z') &&
                          string(timestamp(self.substring(0, 10) + 'T00:00:00Z')).startsWith(self.substring(0,
                          10))
                    privileges:
                      description: MySQL and MariaDB only. The privileges of the user
                        on `spec.server.database`, such as `SELECT` or `ALL`.
                      items:
                        maxLength: 32
                        pattern: ^[A-Za-z]+( [A-Za-z]+)*$
                        type: string
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: set
                    requireReason:
                      description: If true, mint requests must include a reason, for
                        example with `kubectl mint --reason`. Revocations and Logins
                        never require a reason.
                      type: boolean
                    role:
                      description: PostgreSQL only. The role that the user acts as
                        in every session, including through a pooler. This role owns
                        the objects that the user creates.
                      maxLength: 63
                      minLength: 1
                      type: string
                    username:
                      description: The database username, if it differs from `name`.
                        Use it for names such as `app_user` that are not valid in
                        a Credential name. With two users, `-a` and `-b` are appended.
                        This field is immutable.
                      maxLength: 128
                      minLength: 1
                      type: string
                    users:
                      description: The number of users. Defaults to 2 with `deliverTo`,
                        which allows zero-downtime rotation between alternating users,
                        and to 1 otherwise. On PostgreSQL, set it to 1 if the application
                        requires a fixed username. See docs/applications/logins-and-rotation.md#use-a-single-account.
                      maximum: 2
                      minimum: 1
                      type: integer
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: username cannot change. Add an account with another name,
                      and then remove this one
                    rule: '(has(self.username) ? self.username : self.name) in [has(oldSelf.username)
                      ? oldSelf.username : oldSelf.name]'
                  - message: maxTTL and deliverTo do not combine, because expiry would
                      lock the application out
                    rule: '!has(self.maxTTL) || !has(self.deliverTo)'
                  - message: notAfter and deliverTo do not combine, because expiry
                      would lock the application out
                    rule: '!has(self.notAfter) || !has(self.deliverTo)'
                  - message: access does not combine with role or privileges. Keep
                      one of them
                    rule: '!has(self.access) || !(has(self.role) || has(self.privileges))'
                  - message: dualPassword cannot change. Replace this account with
                      one that has another name and the same username
                    rule: self.?dualPassword.orValue(false) == oldSelf.?dualPassword.orValue(false)
                  - message: dualPassword and users do not combine, because dualPassword
                      means one user with two passwords
                    rule: '!self.?dualPassword.orValue(false) || !has(self.users)'
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: an account with two users takes the names NAME-a and NAME-b,
                    so no other account may have them
                  optionalOldSelf: true
                  rule: 'oldSelf.hasValue() && self == oldSelf.value() || self.all(a,
                    a.?users.orValue(has(a.deliverTo) ? 2 : 1) == 1 || !self.exists(b,
                    b.name in [a.name + ''-a'', a.name + ''-b'']))'
                - message: two accounts have the same username
                  optionalOldSelf: true
                  rule: 'oldSelf.hasValue() && self == oldSelf.value() || self.all(a,
                    !has(a.username) || self.exists_one(b, (has(b.username) ? b.username
                    : b.name) in [a.username]))'
                - message: an account with dualPassword takes the names NAME-a and
                    NAME-b, so no other account may have them
                  optionalOldSelf: true
                  rule: oldSelf.hasValue() && self == oldSelf.value() || self.all(a,
                    !a.?dualPassword.orValue(false) || !self.exists(b, b.name in [a.name
                    + '-a', a.name + '-b']))
              server:
                description: The database server and the operator's connection settings.
                  Fields set here take precedence over the admin Secret.
                properties:
                  additionalDatabases:
                    description: Other databases that the application uses. Access
                      levels and `createDatabase` apply to all of them. The account
                      address includes only `spec.server.database`. See docs/databases/access-levels.md.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: must not be one of a server's own databases. Name
                          only the application's databases
                        rule: '!self.matches(''(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$'')'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  adminAuth:
                    description: The type of credential in the admin Secret. `password`
                      (the default) is an ordinary password. `token` is a short-lived
                      token from a cloud provider, which a CronJob must refresh, and
                      requires the TLS mode `verify-full` or `verify-ca`. See docs/databases/admin-user.md.
                    enum:
                    - password
                    - token
                    maxLength: 16
                    type: string
                  adminDatabase:
                    description: PostgreSQL only. The database that the operator connects
                      to. Defaults to `postgres`.
                    maxLength: 63
                    minLength: 1
                    type: string
                  adminSecret:
                    description: The name of the Secret that contains the admin credentials.
                      It must be in the same namespace as the AccountSet. The operator
                      rereads it every 30 seconds and after any failure, so changes
                      do not require a restart. See docs/reference/accountset.md#the-admin-secret
                      for its keys.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                  adminSecretKeys:
                    description: Overrides the names of the keys in the admin Secret.
                    properties:
                      database:
                        description: The key that contains the database name.
                        pattern: ^[-._a-zA-Z0-9]{1,253}$
                        type: string
                      host:
                        description: The key that contains the host.
                        pattern: ^[-._a-zA-Z0-9]{1,253}$
                        type: string
                      password:
                        description: The key that contains the password.
                        pattern: ^[-._a-zA-Z0-9]{1,253}$
                        type: string
                      port:
                        description: The key that contains the port.
                        pattern: ^[-._a-zA-Z0-9]{1,253}$
                        type: string
                      username:
                        description: The key that contains the username.
                        pattern: ^[-._a-zA-Z0-9]{1,253}$
                        type: string
                    type: object
                  adminUser:
                    description: The name of the admin user. Set it if the admin Secret
                      contains only a password.
                    maxLength: 128
                    minLength: 1
                    type: string
                  allowOpenSessions:
                    description: If true, the operator continues even if the admin
                      user cannot terminate sessions. Revoking a password then locks
                      the user but leaves its sessions open. See docs/databases/admin-user.md#if-the-admin-user-cannot-terminate-sessions.
                    type: boolean
                  clientHost:
                    description: The `HOST` or `HOST:PORT` that clients connect to,
                      such as a connection pooler. It becomes part of the account
                      address, for example `postgresql://orders.db.svc:5432/app`.
                      Defaults to the host and port that the operator connects to.
                      A name without a dot refers to a Service in the same namespace.
                      See docs/mint-service/accounts-and-engines.md#connection-address.
                    maxLength: 260
                    pattern: ^([-.\w]+|\[[0-9a-fA-F:.]+\])(:[1-9][0-9]{0,4})?$
                    type: string
                  clientTLS:
                    description: The TLS settings for clients. Logins, `kubectl mint`
                      and the web UI pass the mode and the CA to clients. Defaults
                      to the mode and the CA of `spec.server.tls`, unless that mode
                      is `disable`, `clientHost` is a loopback address, or the users
                      already have passwords without TLS. See docs/databases/tls-for-clients.md.
                    properties:
                      caSecret:
                        description: The name of a Secret in the same namespace that
                          contains the CA certificate for clients in the key `ca.crt`,
                          such as the CA of a pooler. Defaults to the CA that the
                          operator uses. Requires the mode `verify-full` or `verify-ca`.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      mode:
                        description: The TLS mode for clients. With `unspecified`,
                          URIs have no TLS option, and each client uses its own default,
                          which is often plaintext. The other values have the same
                          meaning as in `spec.server.tls.mode`.
                        enum:
                        - verify-full
                        - verify-ca
                        - require
                        - disable
                        - unspecified
                        maxLength: 16
                        type: string
                    required:
                    - mode
                    type: object
                    x-kubernetes-validations:
                    - message: caSecret needs the mode verify-full or verify-ca. The
                        other modes do not check the certificate
                      rule: '!has(self.caSecret) || self.mode in [''verify-full'',
                        ''verify-ca'']'
                  clusterName:
                    description: A name for this Kubernetes cluster, for clusters
                      that share a server on purpose. With a unique name, each copy
                      of the AccountSet has its own users. Otherwise, only one cluster
                      manages them. This field is immutable. See docs/operations/backup-and-restore.md.
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  createDatabase:
                    description: If true, the operator creates `spec.server.database`
                      if it is missing. It never recreates a database that it has
                      seen before, and never alters or drops it. See docs/databases/access-levels.md.
                    type: boolean
                  database:
                    description: The application's database. Defaults to the database
                      in the admin Secret. The status shows a warning if the database
                      does not exist. On MySQL and MariaDB, the operator can detect
                      this only if the admin user has a privilege on that database
                      name.
                    maxLength: 64
                    minLength: 1
                    type: string
                  engine:
                    description: The type of database server. This field is immutable.
                    enum:
                    - postgresql
                    - mysql
                    - mariadb
                    maxLength: 16
                    type: string
                    x-kubernetes-validations:
                    - message: cannot change, because the stored verifiers fit only
                        one engine. Create another AccountSet
                      rule: self == oldSelf
                  host:
                    description: The host of the primary server. It should not be
                      a connection pooler such as PgBouncer. Defaults to the host
                      in the admin Secret. A name without a dot, other than `localhost`,
                      refers to a Service in the same namespace. For example, `orders-rw`
                      in the namespace `db` resolves to `orders-rw.db.svc`.
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - message: must be a hostname or an IP address. The port belongs
                        in spec.server.port
                      rule: self.matches('^([-.\\w]+|[0-9a-fA-F.]*(:[0-9a-fA-F.]*){2,})$')
                  owners:
                    description: PostgreSQL only. The roles that own the objects in
                      an existing database. The `read` and `write` access levels cover
                      the objects of each role. `owner` acts as the first role that
                      is not an administrator, unless the operator has already selected
                      a role. The operator never changes the owner of an object. See
                      docs/databases/access-levels.md.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  poolerAuth:
                    description: On PostgreSQL, maintains a table of usernames and
                      verifiers in the admin database, which PgBouncer reads with
                      `auth_query`. Use it if PgBouncer cannot read `pg_shadow`, as
                      on managed services. See docs/databases/pgbouncer.md.
                    properties:
                      user:
                        description: PgBouncer's `auth_user`. Only this user can look
                          up the AccountSet's verifiers. It must exist, and must not
                          be the admin user or an account.
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - user
                    type: object
                  port:
                    description: The port of the server. Defaults to the port in the
                      admin Secret, or otherwise to 5432 for PostgreSQL and 3306 for
                      MySQL and MariaDB.
                    maximum: 65535
                    minimum: 1
                    type: integer
                  replicas:
                    description: The replicas of the server, each as `HOST` or `HOST:PORT`.
                      A hostname covers all of its IP addresses, which may include
                      the primary. The operator counts sessions on these servers and
                      terminates them when a password is revoked. A name without a
                      dot refers to a Service in the same namespace. If the primary
                      reports more replicas than this list resolves to, the operator
                      warns, and on PostgreSQL, `kubectl revoke` fails because sessions
                      may survive there. An empty list states that no replica serves
                      clients. MySQL and MariaDB cannot distinguish a replica from
                      other binary log consumers such as Debezium. See docs/databases/accountsets.md#replicas-and-clusters.
                    items:
                      maxLength: 260
                      pattern: ^([-.\w]+|\[[0-9a-fA-F:.]+\])(:[1-9][0-9]{0,4})?$
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  tls:
                    description: The TLS settings for connections from the operator
                      to the server.
                    properties:
                      caSecret:
                        description: The name of a Secret in the same namespace that
                          contains the server's CA certificate in the key `ca.crt`.
                          Defaults to that key of the admin Secret. Requires the mode
                          `verify-full` or `verify-ca`.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      mode:
                        description: '`verify-full` (the default) verifies the server
                          certificate and hostname. `verify-ca` verifies only that
                          your CA signed the certificate, and requires a `ca.crt`.
                          Use it for certificates that do not include the hostname,
                          such as the one that MySQL generates. `require` encrypts
                          the connection without verification. `disable` turns encryption
                          off.'
                        enum:
                        - verify-full
                        - require
                        - disable
                        - verify-ca
                        maxLength: 16
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: caSecret needs the mode verify-full or verify-ca. The
                        other modes do not check the certificate
                      rule: '!has(self.caSecret) || self.?mode.orValue(''verify-full'')
                        in [''verify-full'', ''verify-ca'']'
                  tunnel:
                    description: The Service through which `kubectl mint` opens a
                      tunnel to the server, such as a relay to a private database.
                      Applications do not use it. See docs/databases/managed-services.md.
                    properties:
                      port:
                        description: The port of that Service.
                        maximum: 65535
                        minimum: 1
                        type: integer
                      service:
                        description: The name of a Service in the AccountSet's namespace.
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        type: string
                    required:
                    - service
                    - port
                    type: object
                required:
                - engine
                - adminSecret
                type: object
                x-kubernetes-validations:
                - message: adminDatabase is only for PostgreSQL
                  rule: self.engine == 'postgresql' || !has(self.adminDatabase)
                - message: clusterName cannot change, because the database records
                    it as part of each user's owner
                  rule: '(has(self.clusterName) ? self.clusterName : '''') in [has(oldSelf.clusterName)
                    ? oldSelf.clusterName : '''']'
                - message: owners is only for PostgreSQL, because tables have no owner
                    on MySQL and MariaDB. Remove it
                  rule: self.engine == 'postgresql' || !has(self.owners)
                - message: additionalDatabases repeats the name in database. Remove
                    it from the list
                  rule: '!has(self.database) || !has(self.additionalDatabases) ||
                    !(self.database in self.additionalDatabases)'
                - message: poolerAuth is only for PostgreSQL with PgBouncer. Remove
                    it
                  rule: self.engine == 'postgresql' || !has(self.poolerAuth)
                - message: adminAuth token requires tls.mode verify-full or verify-ca,
                    because the token is sent to the server without hashing
                  rule: self.?adminAuth.orValue('password') != 'token' || self.?tls.?mode.orValue('verify-full')
                    in ['verify-full', 'verify-ca']
              teams:
                description: Groups of people. Everyone who mints the Credential of
                  a team gets a personal user with the privileges of that team. An
                  AccountSet can have teams without any accounts. When you remove
                  a team, the operator locks the users of its members and deletes
                  their Secrets. See docs/people/teams.md.
                items:
                  properties:
                    access:
                      description: The access level of each member in `spec.server.database`,
                        with the same values as for an account. Mutually exclusive
                        with `role` and `privileges`. See docs/databases/access-levels.md.
                      enum:
                      - read
                      - write
                      - owner
                      maxLength: 8
                      type: string
                    maxTTL:
                      description: The maximum TTL of a member's password, such as
                        `8h`. Must be at least `10s`. It is required because Kubernetes
                        cannot detect when someone leaves a group. See docs/people/offboarding-and-access-reviews.md.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: must be a duration of at least 10s, in d, h, m and
                          s, such as 30m or 30d
                        rule: self.matches('^([0-9]{1,4}d|[0-9]{1,6}[hms])+$') &&
                          duration(self.replace('d', 'h')) >= duration('10s')
                    memberOf:
                      description: PostgreSQL and MySQL only. The roles whose privileges
                        each member inherits.
                      items:
                        maxLength: 63
                        minLength: 1
                        type: string
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: set
                    name:
                      description: The name of the team, consisting of lowercase letters,
                        digits and `-`. In the AccountSet `orders`, the team `analysts`
                        has the Credential `orders.analysts`. It must differ from
                        the names in `spec.accounts`.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    notAfter:
                      description: The end date of the team, as an RFC 3339 time with
                        a zone, such as `2030-06-28T17:00:00Z`. At that time, the
                        passwords of all members expire and their sessions are terminated,
                        and no password can be minted afterward. Moving or removing
                        the date never restores a password. See docs/people/offboarding-and-access-reviews.md.
                      maxLength: 40
                      type: string
                      x-kubernetes-validations:
                      - message: must be a date with a time and a zone, such as 2030-06-28T17:00:00Z
                          or 2030-06-28T17:00:00+02:00
                        rule: self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3])(:[0-5][0-9]){2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$')
                          && timestamp(self) > timestamp('0001-01-01T00:00:00Z') &&
                          string(timestamp(self.substring(0, 10) + 'T00:00:00Z')).startsWith(self.substring(0,
                          10))
                    privileges:
                      description: MySQL and MariaDB only. The privileges of each
                        member on `spec.server.database`, such as `SELECT`.
                      items:
                        maxLength: 32
                        pattern: ^[A-Za-z]+( [A-Za-z]+)*$
                        type: string
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: set
                    requireReason:
                      description: If true, mint requests must include a reason, for
                        example with `kubectl mint --reason`. Revocations never require
                        a reason.
                      type: boolean
                    role:
                      description: PostgreSQL only. The role that each member acts
                        as. This role owns the objects that members create.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - name
                  - maxTTL
                  type: object
                  x-kubernetes-validations:
                  - message: access does not combine with role or privileges. Keep
                      one of them
                    rule: '!has(self.access) || !(has(self.role) || has(self.privileges))'
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            required:
            - server
            type: object
            x-kubernetes-validations:
            - fieldPath: .accounts
              message: role is only for PostgreSQL. Use privileges, or memberOf on
                MySQL
              rule: self.server.engine == 'postgresql' || !has(self.accounts) || self.accounts.all(a,
                !has(a.role))
            - fieldPath: .accounts
              message: memberOf is not for MariaDB. Use privileges
              rule: self.server.engine != 'mariadb' || !has(self.accounts) || self.accounts.all(a,
                !has(a.memberOf))
            - fieldPath: .accounts
              message: privileges is not for PostgreSQL. Grant them to a role, and
                name it in role or memberOf
              rule: self.server.engine != 'postgresql' || !has(self.accounts) || self.accounts.all(a,
                !has(a.privileges))
            - fieldPath: .server.database
              message: access and createDatabase are not for a server's own databases.
                Name the application's database
              rule: '!has(self.server.database) || !self.server.database.matches(''(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$'')
                || !(has(self.server.createDatabase) && self.server.createDatabase
                || has(self.accounts) && self.accounts.exists(a, has(a.access)))'
            - fieldPath: .accounts
              message: dualPassword is not for PostgreSQL, where a user has only one
                password
              rule: self.server.engine != 'postgresql' || !has(self.accounts) || self.accounts.all(a,
                !a.?dualPassword.orValue(false))
            - fieldPath: .teams
              message: role is only for PostgreSQL. Use privileges, or memberOf on
                MySQL
              rule: self.server.engine == 'postgresql' || !has(self.teams) || self.teams.all(t,
                !has(t.role))
            - fieldPath: .teams
              message: memberOf is not for MariaDB. Use privileges
              rule: self.server.engine != 'mariadb' || !has(self.teams) || self.teams.all(t,
                !has(t.memberOf))
            - fieldPath: .teams
              message: privileges is not for PostgreSQL. Grant them to a role, and
                name it in role or memberOf
              rule: self.server.engine != 'postgresql' || !has(self.teams) || self.teams.all(t,
                !has(t.privileges))
            - fieldPath: .server.database
              message: access and createDatabase are not for a server's own databases.
                Name the application's database
              rule: '!has(self.teams) || !self.teams.exists(t, has(t.access)) || !has(self.server.database)
                || !self.server.database.matches(''(?i)^(mysql|mintonce|sys|(information|performance)_schema|template[01])$'')'
            - fieldPath: .teams
              message: a team and an account have the same name. Rename one of them
              optionalOldSelf: true
              rule: '!has(self.teams) || !has(self.accounts) || oldSelf.hasValue()
                && self == oldSelf.value() || self.accounts.all(a, !self.teams.exists(t,
                t.name in [a.name]))'
            - fieldPath: .teams
              message: an account with two users or dualPassword takes the names NAME-a
                and NAME-b, so no team may have them
              optionalOldSelf: true
              rule: '!has(self.teams) || !has(self.accounts) || oldSelf.hasValue()
                && self == oldSelf.value() || self.accounts.all(a, a.?users.orValue(has(a.deliverTo)
                ? 2 : 1) == 1 && !a.?dualPassword.orValue(false) || !self.teams.exists(t,
                t.name in [a.name + ''-a'', a.name + ''-b'']))'
          status:
            default:
              observedGeneration: -1
            description: The observed state of the database.
            properties:
              adminIsSuperuser:
                description: Whether the admin user is a superuser or, on PostgreSQL,
                  a member of one. On MySQL and MariaDB, this means that it has `SUPER`
                  or `ALL PRIVILEGES` on `*.*`. The master user of a managed service
                  is not a superuser. Absent until the operator has been able to use
                  the server, and unchanged while it cannot. See docs/databases/admin-user.md.
                type: boolean
              adminUserId:
                description: An opaque ID of the running server and the admin user.
                  AccountSets with the same ID share an admin user, which `mintonce
                  rotate-admin` checks. It changes when the server restarts, and is
                  absent while the operator cannot use the server.
                type: string
              cluster:
                description: Whether this cluster holds the users. Absent until the
                  operator has read their ownership markers and the namespace `kube-system`.
                  See docs/operations/backup-and-restore.md.
                properties:
                  heldAt:
                    description: The host and port at which this cluster has last
                      held the users. If the markers there stop listing this cluster,
                      as after a restore of the database, it takes the users back.
                    type: string
                  id:
                    description: The ID of this cluster, which is the UID of the namespace
                      `kube-system`.
                    type: string
                  isShared:
                    description: True if this cluster keeps managing the users although
                      another one holds them, because it already did before their
                      markers named a cluster.
                    type: boolean
                  takeOver:
                    description: Present if another cluster holds the users. If this
                      cluster replaces that one, set the annotation `credentials.cozystack.io/take-over`
                      to this value. A separate environment needs `spec.server.clusterName`
                      instead.
                    type: string
                required:
                - id
                type: object
              conditions:
                description: The overall state of the AccountSet.
                items:
                  properties:
                    lastTransitionTime:
                      description: The time at which the `status` of the condition
                        last changed.
                      format: date-time
                      type: string
                    message:
                      description: A description of the problem and how to fix it.
                        If there is no problem, it contains the number of users and
                        up to one warning.
                      type: string
                    observedGeneration:
                      description: The `metadata.generation` that the condition describes.
                      format: int64
                      type: integer
                    reason:
                      description: A machine-readable reason, such as `Applied` or
                        `Unreachable`. See docs/reference/accountset.md#reasons.
                      type: string
                    status:
                      description: The status of the condition. The operator sets
                        only `True` or `False`.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: '`Ready`, `Stalled` or `RepeatedRepairs`. `Stalled`
                        is present only while a user or team is `Failed`, and tells
                        GitOps tools to stop waiting. `RepeatedRepairs` is present
                        while the operator keeps repairing the same user, and does
                        not affect `Ready`.'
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
              inheritedClientTLS:
                description: The TLS mode that clients inherit from `spec.server.tls`.
                  Absent if `spec.server.clientTLS` is set, or if they inherit nothing.
                enum:
                - verify-full
                - verify-ca
                - require
                type: string
              needsClientTLS:
                description: True if clients do not inherit TLS because the users
                  already had passwords without it. Set `spec.server.clientTLS`. See
                  docs/databases/tls-for-clients.md.
                type: boolean
              observedGeneration:
                description: The `metadata.generation` that this status describes,
                  or -1 if the operator has not yet reconciled the AccountSet.
                format: int64
                type: integer
              otherUsers:
                description: The users that can log in to the application's databases
                  but are not managed by any AccountSet, including the admin user.
                  This is not a warning, because every server has such users.
                properties:
                  count:
                    description: The number of such users.
                    type: integer
                  names:
                    description: The first 20 of these users, sorted by name.
                    items:
                      type: string
                    type: array
                  orphaned:
                    description: Up to 20 of them whose ownership marker names an
                      AccountSet that does not exist in this cluster, or that manages
                      another server. See docs/reference/database-users.md#who-can-log-in.
                    items:
                      properties:
                        accountSet:
                          description: The AccountSet in the marker, as `NAMESPACE/NAME`
                            or `CLUSTER/NAMESPACE/NAME`.
                          type: string
                        name:
                          description: The user, as in `names`.
                          type: string
                      required:
                      - name
                      - accountSet
                      type: object
                    type: array
                required:
                - count
                type: object
              poolerAuth:
                description: Present if `spec.server.poolerAuth` is set. See docs/databases/pgbouncer.md.
                properties:
                  message:
                    description: Why the operator cannot maintain the table, and what
                      to do. Absent if the table is ready.
                    type: string
                  settings:
                    description: The lines to add to `pgbouncer.ini`. They contain
                      no password.
                    type: string
                required:
                - settings
                type: object
              removed:
                description: The users and teams that were removed from this AccountSet.
                  If one of these users can log in again, for example after a database
                  restore, the operator locks it again.
                properties:
                  teamTimes:
                    description: When those teams were removed. The operator does
                      not revoke passwords that were set after that time.
                    items:
                      properties:
                        name:
                          description: The name of the team.
                          type: string
                        removedAt:
                          description: The time at which its last member was locked.
                          format: date-time
                          type: string
                      required:
                      - name
                      - removedAt
                      type: object
                    type: array
                  teams:
                    description: The names of the last 200 teams that were removed
                      from `spec.teams`.
                    items:
                      type: string
                    type: array
                  users:
                    description: The users of the last 200 accounts that were removed
                      from `spec.accounts`.
                    items:
                      properties:
                        revokeId:
                          description: The ID of the revocation that locked the user.
                          type: string
                        username:
                          description: The database username.
                          type: string
                      required:
                      - username
                      - revokeId
                      type: object
                    type: array
                type: object
              repairs:
                description: Up to 20 users that were modified externally and repaired
                  by the operator. An entry remains until a later repair replaces
                  the list. See docs/reference/database-users.md#repairs.
                items:
                  properties:
                    change:
                      description: The change that the last repair reverted, such
                        as `Unlocked` or `Password`.
                      type: string
                    count:
                      description: The number of consecutive repairs that were less
                        than 30 minutes apart.
                      type: integer
                    repairedAt:
                      description: The time of the last repair.
                      format: date-time
                      type: string
                    username:
                      description: The database username.
                      type: string
                  required:
                  - username
                  - change
                  - count
                  - repairedAt
                  type: object
                type: array
              replicas:
                description: The replicas on which the operator cannot terminate sessions.
                  Absent if there are none, or if it cannot terminate sessions on
                  any server. Unchanged while it cannot use the server.
                properties:
                  unlisted:
                    description: The number of replicas that the primary reports beyond
                      those in `spec.server.replicas`. Absent if that is an empty
                      list. See docs/databases/accountsets.md#replicas-and-clusters.
                    type: integer
                  unreachable:
                    description: Why the operator cannot use one of the listed replicas,
                      and what to do.
                    type: string
                type: object
              strayUsers:
                description: Up to 20 users that can log in without an entry, and
                  have the name of a former user, or the ownership marker of this
                  AccountSet or of a deleted one. See docs/reference/database-users.md#removed-users-that-reappear.
                items:
                  properties:
                    accountSet:
                      description: The deleted AccountSet to which the user belonged.
                        Absent for a user of this AccountSet.
                      type: string
                    message:
                      description: How to revoke the password of this user.
                      type: string
                    state:
                      description: Present if the operator failed to lock the user.
                        `Pending` means that it will retry automatically. `Failed`
                        means that manual intervention is required.
                      enum:
                      - Pending
                      - Failed
                      type: string
                    username:
                      description: The database username.
                      type: string
                  required:
                  - username
                  - message
                  type: object
                type: array
              teams:
                description: The state of each team, with one entry per team regardless
                  of its size. Members are not listed in `status.users` and do not
                  affect whether the AccountSet is ready.
                items:
                  properties:
                    appliedVersions:
                      description: A space-separated list with the `resourceVersion`
                        of each applied member Secret. The mint service uses it to
                        compute the `Applied` condition of their Credentials.
                      type: string
                    bypasses:
                      description: 'On PostgreSQL, the kinds of objects through which
                        the access level can exceed its limits: `Partition`, `DefinerRoutine`
                        or `View`. For each, `warnings` names the objects and has
                        the SQL that closes or accepts them.'
                      items:
                        type: string
                      type: array
                    credential:
                      description: The name of the Credential for this team.
                      type: string
                    endedByDeletionVersions:
                      description: Those of `staleVersions` whose password ended when
                        the AccountSet was deleted.
                      type: string
                    expired:
                      description: The passwords of members that the operator has
                        ended because of `notAfter`.
                      items:
                        properties:
                          at:
                            description: The time at which the operator ended them.
                            format: date-time
                            type: string
                          versions:
                            description: A space-separated list with the `resourceVersion`
                              of each of their Secrets.
                            type: string
                        required:
                        - at
                        - versions
                        type: object
                      type: array
                    keepsSessions:
                      description: True if revoking a member's password does not terminate
                        their sessions. See `spec.server.allowOpenSessions`.
                      type: boolean
                    mayHaveLostMembers:
                      description: True if a member's Secret may have been deleted,
                        and the operator has yet to find and lock their user.
                      type: boolean
                    message:
                      description: Why the team is not applied, and how to fix it.
                      type: string
                    missingRights:
                      description: The objects that the access level cannot read or
                        write. The Credentials of the team also show this field. See
                        `warnings` for the fix.
                      type: string
                    name:
                      description: The name of the team. A team that was removed from
                        `spec.teams` remains listed until its last member is locked.
                      type: string
                    people:
                      description: The number of members who have an account. Run
                        `kubectl get credentials` to list them.
                      type: integer
                    secretVersion:
                      description: The `resourceVersion` of the team's Secret that
                        `state` describes.
                      type: string
                    staleVersions:
                      description: A space-separated list with the `resourceVersion`
                        of each member Secret whose password is not applied because
                        the account was revoked after it was minted.
                      type: string
                    state:
                      description: The state of the team's Secret and privileges,
                        which problems with individual members do not affect. `Pending`
                        means that the operator will retry automatically, or is still
                        applying a change to the members. `Failed` means that manual
                        intervention is required.
                      enum:
                      - Applied
                      - Pending
                      - Failed
                      type: string
                    unapplied:
                      description: Up to 20 members whose latest password or revocation
                        is not applied, with failures first.
                      items:
                        properties:
                          credential:
                            description: The name of the member's Credential.
                            type: string
                          message:
                            description: Why the change is not applied, and how to
                              fix it.
                            type: string
                          secretVersion:
                            description: The `resourceVersion` of the member's Secret.
                            type: string
                          state:
                            description: '`Pending` means that the operator will retry
                              automatically. `Failed` means that manual intervention
                              is required.'
                            enum:
                            - Pending
                            - Failed
                            type: string
                        required:
                        - credential
                        - state
                        type: object
                      type: array
                    uncheckedReplicas:
                      description: The replicas on which a revoked password of a member
                        and its sessions may still work.
                      items:
                        type: string
                      type: array
                    uncheckedVersions:
                      description: A space-separated list with the `resourceVersion`
                        of each member Secret that `uncheckedReplicas` applies to.
                      type: string
                    warnings:
                      description: Problems that do not prevent the team from being
                        applied. Each is listed once, regardless of how many members
                        it affects. An additional warning names the first member with
                        an individual problem and counts the others.
                      items:
                        type: string
                      type: array
                  required:
                  - name
                  - credential
                  - state
                  - people
                  type: object
                type: array
              users:
                description: The state of the database user of each account.
                items:
                  properties:
                    afterRevoke:
                      description: Whether the sessions of the user were terminated.
                        Present with `dualPassword` if this password is revoked and
                        the user remains unlocked because it has another one. See
                        docs/applications/logins-and-rotation.md.
                      enum:
                      - SessionsEnded
                      - SessionsKept
                      type: string
                    blockingCode:
                      description: On MariaDB, an event or a procedure of a Login's
                        user that would block the revocation of its password. The
                        Credential also shows this field. See `warnings` for the fix.
                      type: string
                    bypasses:
                      description: 'On PostgreSQL, the kinds of objects through which
                        the access level can exceed its limits: `Partition`, `DefinerRoutine`
                        or `View`. For each, `warnings` names the objects and has
                        the SQL that closes or accepts them.'
                      items:
                        type: string
                      type: array
                    credential:
                      description: The name of the Credential for this user.
                      type: string
                    exclusiveAccess:
                      description: The grants, roles, policies and `pg_hba.conf` rules
                        that this user has and the other user of the entry lacks.
                        While it is present, a Login does not start a scheduled rotation
                        away from this user. The Credential also shows this field.
                        See `unequalUsers` for the fix.
                      type: string
                    expiredAt:
                      description: The time at which the operator ended the password
                        because of `notAfter`. The password stays expired if the date
                        is moved or removed.
                      format: date-time
                      type: string
                    hasOtherPassword:
                      description: True if the user can log in with a password that
                        the account Secret does not have, for example after `adopt`
                        or the deletion of the Secret. Present only if no password
                        has been minted yet, or with `hasStalePassword`.
                      type: boolean
                    hasRetiredPassword:
                      description: True if a rotation had retired the password, and
                        a restore has brought it back. The password works, and its
                        Login rotates once. The Credential also shows this field.
                      type: boolean
                    hasStalePassword:
                      description: True if the password is not applied because the
                        account was revoked after it was minted. See docs/operations/backup-and-restore.md#revoked-passwords.
                      type: boolean
                    isEndedByDeletion:
                      description: True if the password is stale because the AccountSet
                        was deleted. The locked user counts as `Applied`.
                      type: boolean
                    keepsSessions:
                      description: True if revoking the password does not terminate
                        the sessions of this user. See `spec.server.allowOpenSessions`.
                      type: boolean
                    message:
                      description: Why the user is not applied, and how to fix it.
                        For example, it includes any `GRANT` statement that the admin
                        user requires.
                      type: string
                    missingRights:
                      description: The objects that the access level cannot read or
                        write. The Credential also shows this field. See `warnings`
                        for the fix.
                      type: string
                    secretVersion:
                      description: The `resourceVersion` of the account Secret that
                        `state` describes.
                      type: string
                    sessions:
                      description: The open sessions of the user. Present only while
                        both passwords of a Login work.
                      properties:
                        addresses:
                          description: Up to five client addresses of these sessions.
                          items:
                            type: string
                          type: array
                        checkedAt:
                          description: The time at which the operator counted the
                            sessions.
                          format: date-time
                          type: string
                        count:
                          description: The number of sessions.
                          type: integer
                      required:
                      - count
                      - addresses
                      - checkedAt
                      type: object
                    state:
                      description: '`Applied` means that the database matches the
                        account Secret. `Pending` means that the operator will retry
                        automatically, for example when the server is down. `Failed`
                        means that manual intervention is required. While the operator
                        cannot use the server, an applied user remains `Applied` until
                        its account Secret changes.'
                      enum:
                      - Applied
                      - Pending
                      - Failed
                      type: string
                    staysLocked:
                      description: True if an unfinished revocation keeps the user
                        locked, so that none of its passwords works. The Credential
                        also shows this field. See `message` for the cause.
                      type: boolean
                    uncheckedReplicas:
                      description: The replicas on which a revoked password and its
                        sessions may still work, although the primary is up to date.
                        See docs/installation/production-checklist.md#an-unavailable-replica.
                      items:
                        type: string
                      type: array
                    unequalUsers:
                      description: How the two users of the entry differ, if a rotation
                        could break the application. The Credential also shows this
                        field. The `warnings` of the first user have the complete
                        fix. See docs/applications/rotation-problems.md#unequal-users.
                      type: string
                    username:
                      description: The database username.
                      type: string
                    warnings:
                      description: Problems that do not prevent the user from being
                        applied, but may cause unexpected results when connecting,
                        running queries or revoking the password.
                      items:
                        type: string
                      type: array
                  required:
                  - credential
                  - username
                  - state
                  type: object
                type: array
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name of an AccountSet must have at most 63 characters, because
            it becomes a label
          rule: self.metadata.name.size() <= 63
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:cluster-id
rules:
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:operator
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets/status
  verbs:
  - update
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
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:operator:edit
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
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
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:operator:logins
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - logins
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: mintonce:operator:view
rules:
- apiGroups:
  - delivery.credentials.cozystack.io
  resources:
  - accountsets
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:people
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:cluster-id
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:cluster-id
subjects:
- kind: ServiceAccount
  name: mintonce-operator
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:operator
subjects:
- kind: ServiceAccount
  name: mintonce-operator
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:operator:logins
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:operator:logins
subjects:
- kind: ServiceAccount
  name: mintonce-operator
  namespace: mintonce
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce:people
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:people
subjects:
- kind: ServiceAccount
  name: mintonce
  namespace: mintonce
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator
  namespace: mintonce
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: operator
      app.kubernetes.io/name: mintonce
  template:
    metadata:
      labels:
        app.kubernetes.io/component: operator
        app.kubernetes.io/name: mintonce
    spec:
      containers:
      - args:
        - --port=9090
        command:
        - node
        - dist/cli.js
        - operator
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
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: mintonce-operator
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-deletions
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups:
      - delivery.credentials.cozystack.io
      apiVersions:
      - '*'
      operations:
      - DELETE
      resources:
      - accountsets
  validations:
  - expression: variables.logins.size() == 0
    messageExpression: '''deleting the AccountSet '' + oldObject.metadata.name + ''
      does not revoke the passwords of the Login '' + variables.logins[0] + (variables.logins.all(login,
      login == variables.logins[0]) ? '''' : '' and other Logins'') + ''. Unless you
      have revoked them, they keep working, and cannot be rotated or revoked until
      you apply the AccountSet again. '' + ''To end them, do that and run: kubectl
      revoke -n '' + request.namespace + '' --account-set '' + oldObject.metadata.name
      + '' --force. '' + ''Team members and passwords with an expiry time are locked.
      See docs/databases/accountsets.md#deleting-an-accountset'''
  variables:
  - expression: dyn(oldObject.spec).?accounts.orValue([]).filter(account, has(account.deliverTo)).map(account,
      string(account.deliverTo))
    name: logins
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator-authors
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - delivery.credentials.cozystack.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - accountsets
  validations:
  - expression: variables.keepsConnection || authorizer.group('').resource('secrets').namespace(request.namespace)
      .name(object.spec.server.adminSecret).check('get').allowed()
    messageExpression: '''to set or change spec.server, you need permission to get
      the Secret '' + object.spec.server.adminSecret + '' that spec.server.adminSecret
      names'''
    reason: Forbidden
  - expression: variables.keepsConnection || !object.spec.server.?tls.?caSecret.hasValue()
      || authorizer.group('').resource('secrets').namespace(request.namespace) .name(object.spec.server.tls.caSecret).check('get').allowed()
    messageExpression: '''to set or change spec.server, you need permission to get
      the Secret '' + object.spec.server.tls.caSecret + '' that spec.server.tls.caSecret
      names'''
    reason: Forbidden
  - expression: variables.keepsConnection || !variables.after.?clientTLS.?caSecret.hasValue()
      || authorizer.group('').resource('secrets').namespace(request.namespace) .name(variables.after.clientTLS.caSecret).check('get').allowed()
    messageExpression: '''to set or change spec.server, you need permission to get
      the Secret '' + string(variables.after.clientTLS.caSecret) + '' that spec.server.clientTLS.caSecret
      names'''
    reason: Forbidden
  - expression: variables.keepsDatabase || authorizer.group('').resource('secrets').namespace(request.namespace)
      .name(object.spec.server.adminSecret).check('get').allowed()
    messageExpression: '''to add the first account or team with access, or to change
      spec.server.database with access or createDatabase, '' + ''you need permission
      to get the Secret '' + object.spec.server.adminSecret + '' that spec.server.adminSecret
      names'''
    reason: Forbidden
  variables:
  - expression: 'oldObject == null ? dyn({}) : dyn(oldObject.spec.server)'
    name: before
  - expression: dyn(object.spec.server)
    name: after
  - expression: '[variables.before, variables.after].all(server, server.all(field,
      field in [''database'', ''clientHost''] || (field in variables.before && field
      in variables.after && variables.before[field] == variables.after[field])))'
    name: keepsConnection
  - expression: '[dyn(oldObject), dyn(object)].map(set, set != null && (set.spec.server.?createDatabase.orValue(false)
      || set.spec.?accounts.orValue([]).exists(account, has(account.access)) || set.spec.?teams.orValue([]).exists(team,
      has(team.access))))'
    name: opensDatabase
  - expression: '!variables.opensDatabase[1] || (variables.opensDatabase[0] && variables.before.?database.orValue('''')
      == variables.after.?database.orValue(''''))'
    name: keepsDatabase
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator-secrets
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-operator'
    name: the-operator-itself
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
  - expression: variables.sets.all(set, set != '' && set == variables.sets[0])
    message: the operator may write or delete only Secrets with the label delivery.credentials.cozystack.io/account-set,
      and may not add or change it
  - expression: variables.secrets.all(secret, secret.metadata.name.endsWith('.account')
      && secret.type in ['Opaque', 'kubernetes.io/basic-auth'])
    message: the operator may write or delete only Secrets named *.account, of type
      Opaque or kubernetes.io/basic-auth
  - expression: '[variables.oldData, variables.newData].all(data, data.all(key, key
      == ''username'' || variables.oldData[?key] == variables.newData[?key]))'
    message: the operator may write only the key username, and must leave every other
      key as it is
  - expression: object == null || (variables.formats.size() > 0 && variables.formats.all(format,
      format in ['scram-sha-256', 'caching_sha2_password', 'mysql-native']))
    message: the operator may declare only the formats scram-sha-256, caching_sha2_password
      and mysql-native
  - expression: object == null || [variables.oldAnnotations, variables.newAnnotations]
      .all(annotations, !('credentials.cozystack.io/person' in annotations))
    message: the operator may delete a Secret with the annotation credentials.cozystack.io/person,
      but may not write one
  - expression: '[''key'', ''template'', ''htpasswd-key'', ''origin'', ''history''].map(name,
      ''credentials.cozystack.io/'' + name) .all(name, variables.oldAnnotations[?name]
      == variables.newAnnotations[?name])'
    message: the operator may not set, change or remove the annotations credentials.cozystack.io/key,
      template, htpasswd-key, origin and history
  variables:
  - expression: '[dyn(oldObject), dyn(object)].filter(secret, secret != null)'
    name: secrets
  - expression: variables.secrets.map(secret, secret.metadata.?labels[?'delivery.credentials.cozystack.io/account-set'].orValue(''))
    name: sets
  - expression: 'oldObject == null ? {} : oldObject.?data.orValue({})'
    name: oldData
  - expression: 'object == null ? variables.oldData : object.?data.orValue({})'
    name: newData
  - expression: 'oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})'
    name: oldAnnotations
  - expression: 'object == null ? variables.oldAnnotations : object.metadata.?annotations.orValue({})'
    name: newAnnotations
  - expression: '[''format'', ''team-format''].map(name, ''credentials.cozystack.io/''
      + name) .filter(name, name in variables.newAnnotations).map(name, variables.newAnnotations[name])'
    name: formats
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-people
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
      resources:
      - secrets
  validations:
  - expression: '!variables.creates || variables.concernsTeam || authorizer.group(''helm.toolkit.fluxcd.io'')
      .resource(''helmreleases'').namespace(request.namespace).check(''get'').allowed()'
    message: mintonce may create only the Secrets of a team's people
  - expression: '!variables.concernsTeam || variables.isPerson'
    message: mintonce may not write a team's Secret. A person's Secret must be named
      SET.TEAM.PERSON-DIGEST.account, be of type kubernetes.io/basic-auth, and have
      the annotation credentials.cozystack.io/person
  - expression: '!variables.creates || !variables.concernsTeam || authorizer.group('''').resource(''secrets'').namespace(request.namespace).check(''update'').allowed()'
    message: mintonce may create a person's Secret only in a namespace that it serves
  - expression: '!variables.concernsTeam || [[variables.oldLabels, variables.newLabels],
      [variables.oldAnnotations, variables.newAnnotations]].all(pair, pair.all(entries,
      entries.all(key, !key.contains(''credentials.cozystack.io/'') || key in variables.writable
      || pair[0][?key] == pair[1][?key])))'
    message: in a person's Secret, mintonce may write only the record, the expiry
      time and the copies of the team's settings. It may not change whose Secret it
      is
  - expression: '!variables.concernsTeam || [variables.oldData, variables.newData].all(data,
      data.all(key, key == ''password'' || (key == ''username'' && variables.creates)
      || variables.oldData[?key] == variables.newData[?key]))'
    message: in a person's Secret, mintonce may write only the key password, and at
      first the key username
  - expression: '!variables.concernsTeam || variables.newAnnotations[?''credentials.cozystack.io/format''].orValue('''')
      in [''scram-sha-256'', ''caching_sha2_password'', ''mysql-native'']'
    message: a person's Secret must have the format scram-sha-256, caching_sha2_password
      or mysql-native
  variables:
  - expression: request.operation == 'CREATE'
    name: creates
  - expression: 'variables.creates ? {} : oldObject.metadata.?labels.orValue({})'
    name: oldLabels
  - expression: object.metadata.?labels.orValue({})
    name: newLabels
  - expression: 'variables.creates ? {} : oldObject.metadata.?annotations.orValue({})'
    name: oldAnnotations
  - expression: object.metadata.?annotations.orValue({})
    name: newAnnotations
  - expression: 'variables.creates ? {} : oldObject.?data.orValue({})'
    name: oldData
  - expression: object.?data.orValue({})
    name: newData
  - expression: '[variables.oldLabels, variables.newLabels].exists(labels, ''delivery.credentials.cozystack.io/account-set''
      in labels && ''credentials.cozystack.io/team'' in labels)'
    name: concernsTeam
  - expression: variables.newLabels[?'delivery.credentials.cozystack.io/account-set'].orValue('')
      + '.' + variables.newLabels[?'credentials.cozystack.io/team'].orValue('') +
      '.'
    name: namePrefix
  - expression: object.type == 'kubernetes.io/basic-auth' && variables.newAnnotations[?'credentials.cozystack.io/person'].orValue('')
      != '' && object.metadata.name.startsWith(variables.namePrefix) && object.metadata.name.substring(variables.namePrefix.size()).matches('^[-a-z0-9]+-[0-9a-f]{8}[.]account$')
    name: isPerson
  - expression: '([''expires'', ''origin'', ''history'', ''format'', ''max-ttl'',
      ''require-reason'', ''address'', ''tls-mode'', ''tls-ca''] + (variables.creates
      ? [''account'', ''team'', ''person'', ''slot-holder''] : [])).map(name, ''credentials.cozystack.io/''
      + name) + (variables.creates ? [''delivery.credentials.cozystack.io/account-set'']
      : [])'
    name: writable
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-risky-edits
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: oldObject.metadata.?annotations[?'credentials.cozystack.io/confirm'].orValue('')
      == object.metadata.?annotations[?'credentials.cozystack.io/confirm'].orValue('')
    name: not-confirmed
  matchConstraints:
    resourceRules:
    - apiGroups:
      - delivery.credentials.cozystack.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - accountsets
  validations:
  - expression: variables.risks.size() == 0
    messageExpression: variables.risks.join(', and ') + '. If you intend this, give
      the annotation credentials.cozystack.io/confirm a new value ' + 'in the same
      edit, and commit it with the manifest. No part of this edit was applied, so
      to remove access urgently, ' + 'use "kubectl revoke". See docs/databases/accountsets.md'
    reason: Forbidden
  variables:
  - expression: dyn(oldObject.spec.server)
    name: oldServer
  - expression: dyn(object.spec.server)
    name: newServer
  - expression: dyn(oldObject.spec).?accounts.orValue([])
    name: oldAccounts
  - expression: dyn(object.spec).?accounts.orValue([])
    name: newAccounts
  - expression: variables.oldAccounts.filter(account, has(account.deliverTo))
    name: delivered
  - expression: oldObject.?status.?conditions.orValue([]).filter(condition, condition.type
      == 'Ready').map(condition, condition.reason)
    name: reasons
  - expression: variables.reasons.exists(reason, reason in ['Unreachable', 'TimedOut',
      'ReadOnly', 'LoginRefused', 'CertificateRefused', 'AdminSecretUnusable'])
    name: cannotUseServer
  - expression: '[''host'', ''port''].filter(field, variables.oldServer[?field] !=
      variables.newServer[?field]) + (has(variables.newServer.host) || variables.oldServer.adminSecret
      == variables.newServer.adminSecret ? [] : [''adminSecret'']) + [''host'', ''port'',
      ''database''].filter(field, !variables.newServer[?field].hasValue() && variables.oldServer.?adminSecretKeys[?field]
      != variables.newServer.?adminSecretKeys[?field]) .map(field, ''adminSecretKeys.''
      + field)'
    name: changedAddress
  - expression: '!has(variables.oldServer.clientTLS) && dyn(oldObject).?status.?inheritedClientTLS.hasValue()'
    name: inheritsTLS
  - expression: '!has(variables.oldServer.clientTLS) && !variables.inheritsTLS &&
      variables.newServer.?clientTLS.?mode.orValue('''') == ''unspecified'''
    name: staysUnspecified
  - expression: variables.inheritsTLS && variables.oldServer.?tls.?mode.orValue('verify-full')
      != variables.newServer.?tls.?mode.orValue('verify-full')
    name: changesInheritedMode
  - expression: variables.newServer.?createDatabase.orValue(false) && !variables.oldServer.?createDatabase.orValue(false)
      && variables.reasons.exists(reason, reason != 'Applied')
    name: mayCreateDatabase
  - expression: 'variables.delivered.size() == 0 ? [] : (variables.cannotUseServer
      ? [] : variables.changedAddress) + ([''database'', ''clientHost''] + (variables.staysUnspecified
      ? [] : [''clientTLS''])) .filter(field, variables.oldServer[?field] != variables.newServer[?field])
      + (variables.changesInheritedMode ? [''tls.mode''] : []) + (variables.mayCreateDatabase
      ? [''createDatabase''] : [])'
    name: changedFields
  - expression: variables.newAccounts.map(account, account.?username.orValue(account.name))
    name: newUsernames
  - expression: 'variables.delivered.map(account, [account] + (account.?users.orValue(2)
      == 2 && !account.?dualPassword.orValue(false) ? ['''', ''-a'', ''-b''] : [''''])
      .map(suffix, variables.newUsernames.indexOf(account.?username.orValue(account.name)
      + suffix)) .filter(index, index >= 0).map(index, variables.newAccounts[index]))
      .filter(pair, pair.size() > 1)'
    name: pairs
  - expression: '[''none'', ''read'', ''write'', ''owner'']'
    name: levels
  - expression: variables.pairs.filter(pair, variables.levels.indexOf(pair[1].?access.orValue('none'))
      < variables.levels.indexOf(pair[0].?access.orValue('none')) || (has(pair[0].role)
      && pair[0].role != pair[1].?role.orValue('')) || !sets.contains(pair[1].?memberOf.orValue([]),
      pair[0].?memberOf.orValue([])) || !sets.contains(pair[1].?privileges.orValue([]),
      pair[0].?privileges.orValue([]))) .map(pair, pair[0])
    name: reduced
  - expression: 'sets.contains(variables.newServer.?additionalDatabases.orValue([]),
      variables.oldServer.?additionalDatabases.orValue([])) ? [] : variables.delivered.filter(account,
      has(account.access))'
    name: losingDatabase
  - expression: variables.newAccounts.map(account, account.?deliverTo.orValue(''))
    name: newLogins
  - expression: 'variables.newAccounts.map(account, account.?username.orValue(account.name)
      + (account.?users.orValue(has(account.deliverTo) ? 2 : 1) == 2 && !account.?dualPassword.orValue(false)
      ? '' twice'' : ''''))'
    name: newUsers
  - expression: 'variables.delivered.filter(account, !(account.deliverTo in variables.newLogins)
      && !(account.?username.orValue(account.name) + (account.?users.orValue(2) ==
      2 && !account.?dualPassword.orValue(false) ? '' twice'' : '''') in variables.newUsers))'
    name: abandoned
  - expression: '[dyn(variables.oldAccounts.filter(account, account.?adopt.orValue(false))),
      variables.newAccounts].map(accounts, [''-a'', ''-b''].map(suffix, accounts.map(account,
      request.name + ''.'' + account.name + (account.?dualPassword.orValue(false)
      || account.?users.orValue(has(account.deliverTo) ? 2 : 1) == 2 ? suffix : ''''))))
      .map(halves, halves[0] + halves[1])'
    name: credentials
  - expression: dyn(oldObject).?status.?users.orValue([]).filter(user, user.?hasOtherPassword.orValue(false)
      && user.credential in variables.credentials[0] && !(user.credential in variables.credentials[1]))
    name: erased
  - expression: 'variables.changedFields.size() > 0 ? variables.delivered : variables.reduced
      + variables.losingDatabase'
    name: affected
  - expression: '(variables.changedFields.size() == 0 ? [] : [''changing '' + variables.changedFields.map(field,
      ''spec.server.'' + field).join('', '')]) + (variables.losingDatabase.size()
      == 0 ? [] : [''removing an item of spec.server.additionalDatabases'']) + (variables.reduced.size()
      == 0 ? [] : [''reducing the privileges of the account '' + string(variables.reduced[0].name)
      + (variables.reduced.size() == 1 ? '''' : '' (and '' + string(variables.reduced.size()
      - 1) + '' more)'')])'
    name: changes
  - expression: '(variables.affected.size() == 0 ? [] : [variables.changes.join(''
      and '') + '' can break the workloads that use the Login '' + string(variables.affected[0].deliverTo)
      + (variables.affected.all(account, account.deliverTo == variables.affected[0].deliverTo)
      ? '''' : '' and other Logins'')]) + (variables.abandoned.size() == 0 ? [] :
      [''removing the last entry of the Login '' + string(variables.abandoned[0].deliverTo)
      + (variables.abandoned.all(account, account.deliverTo == variables.abandoned[0].deliverTo)
      ? '''' : '' and other Logins'') + '' revokes its password once the Login is
      gone, even if a workload still uses it'']) + (variables.erased.size() == 0 ?
      [] : [''removing the account '' + string(variables.erased[0].credential) + (variables.erased.size()
      == 1 ? '''' : '' (and '' + string(variables.erased.size() - 1) + '' more)'')
      + '' can erase the password that its user had before it was adopted''])'
    name: risks
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-deletions
spec:
  policyName: mintonce-deletions
  validationActions:
  - Warn
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator-authors
spec:
  policyName: mintonce-operator-authors
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator-secrets
spec:
  policyName: mintonce-operator-secrets
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-people
spec:
  policyName: mintonce-people
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-risky-edits
spec:
  policyName: mintonce-risky-edits
  validationActions:
  - Deny
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator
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
      app.kubernetes.io/component: operator
      app.kubernetes.io/name: mintonce
  policyTypes:
  - Ingress
