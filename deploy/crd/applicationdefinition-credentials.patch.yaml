# An idempotent JSON patch (RFC 6902) that adds spec.credentials to the ApplicationDefinition CRD of the platform:
#
#   kubectl patch crd applicationdefinitions.cozystack.io --type=json \
#     --patch-file=deploy/crd/applicationdefinition-credentials.patch.yaml
#
# Unknown fields are preserved. Most clients do not request strict validation, and pruning a typo such as
# `onwer: platform` would hand a platform account to a tenant. Instead, mintonce rejects the whole block and reports the
# field. The schema has no defaults, so the block reads back exactly as written and can be compared with the
# credentials.cozystack.io/definition annotation if both are present.
- op: test
  path: /spec/versions/0/name
  value: v1alpha1
- op: add
  path: /spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/credentials
  value:
    description: >-
      Declares the accounts for this kind of application and how their passwords are stored. The mint service serves the kind if
      this block is present. If the block contains an unknown or invalid field, all mint requests for the kind are rejected. See
      docs/mint-service/declaring-accounts.md.
    type: object
    x-kubernetes-preserve-unknown-fields: true
    required: [accounts, format]
    x-kubernetes-validations:
      - rule: "!has(self.status)"
        message: is reserved
        fieldPath: .status
      - rule: "!has(self.valuesPath) || self.format.name != 'plaintext'"
        message: a format that stores the password itself would put it into Helm's history
        fieldPath: .valuesPath
      - rule: >-
          !has(self.valuesPath) || !(self.format.name in ['redis-acl', 'htpasswd-sha1']) || (has(self.format.kind) && self.format.kind == 'Webhook')
        message: a value of redis-acl or htpasswd-sha1 holds a character that Helm does not take as it is
        fieldPath: .valuesPath
      - rule: >-
          !has(self.valuesPath) || !has(self.format.webhook) || !has(self.format.webhook.storesPlaintext)
          || !self.format.webhook.storesPlaintext
        message: a format that stores the password itself would put it into Helm's history
        fieldPath: .valuesPath
    properties:
      format:
        description: The format of the verifiers, which are the stored values that the engine checks passwords against.
        type: object
        x-kubernetes-preserve-unknown-fields: true
        required: [name]
        x-kubernetes-validations:
          - rule: "has(self.webhook) == (has(self.kind) && self.kind == 'Webhook')"
            message: goes with kind Webhook, and only with it
            fieldPath: .webhook
        properties:
          kind:
            description: >-
              With `BuiltIn` (the default), the mint service computes each verifier. With `Webhook`, it requests the verifier from
              an HTTPS server.
            type: string
            enum: [BuiltIn, Webhook]
          name:
            description: >-
              The name of the format, which a webhook receives in each request. The built-in formats are `scram-sha-256`
              (PostgreSQL), `mysql-native` (MariaDB), `caching_sha2_password` (MySQL), `sha256` (ClickHouse), `rabbitmq-sha256`
              (RabbitMQ), `rabbitmq-sha512` (its topology operator), `redis-acl` (Redis, without `valuesPath`), `htpasswd-sha1`
              (Envoy Gateway, without `valuesPath`), `bcrypt` (basic authentication and NATS), `sha512-crypt` and `apr1` (basic
              authentication), and `plaintext`. Use `plaintext` only for engines that accept nothing else, because it allows the
              platform to read the password. See docs/mint-service/accounts-and-engines.md.
            type: string
            minLength: 1
          webhook:
            description: >-
              The server that computes the verifiers. It receives every password and must be trusted. If it fails, the request
              fails and nothing is written.
            type: object
            x-kubernetes-preserve-unknown-fields: true
            required: [clientConfig]
            properties:
              clientConfig: &clientConfig
                description: How to reach the webhook, as in `admissionregistration.k8s.io/v1`. Specify either `service` or `url`.
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                  - rule: has(self.service) != has(self.url)
                    message: exactly one of service and url is required
                properties:
                  service:
                    description: The webhook's Service in the cluster.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    required: [name, namespace]
                    properties:
                      name:
                        description: The Service's name.
                        type: string
                        maxLength: 63
                        pattern: &label ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      namespace:
                        description: The Service's namespace.
                        type: string
                        maxLength: 63
                        pattern: *label
                      port:
                        description: The Service's port. The default is 443.
                        type: integer
                        minimum: 1
                        maximum: 65535
                      path:
                        description: The path of the request, without a query. The default is `/`.
                        type: string
                        pattern: ^/[^?#\s\\]*$
                  url:
                    description: >-
                      The HTTPS URL of the webhook, without user information, a query or a fragment. The mint service does not
                      follow redirects, and calls only the hosts in `MINTONCE_WEBHOOK_HOSTS`.
                    type: string
                    pattern: ^https://[^/?#@\s\\]+(/[^?#@\s\\]*)?$
                  caBundle:
                    description: >-
                      The base64-encoded PEM bundle of CAs that verify the webhook certificate. Defaults to the system CAs. A
                      worker cannot verify these certificates and therefore does not serve kinds that have a webhook.
                    type: string
                    minLength: 1
                    format: byte
              timeoutSeconds: &timeoutSeconds
                description: The timeout for each call. Defaults to 5.
                type: integer
                minimum: 1
                maximum: 10
              storesPlaintext:
                description: >-
                  If true, the value that the webhook returns may contain the password. Otherwise, such a value causes the request
                  to fail.
                type: boolean
      secretLabels:
        description: >-
          Labels for each account Secret, such as `cnpg.io/reload: "true"`, which makes the database operator detect a new
          password. Labels under `internal.cozystack.io`, `apps.cozystack.io`, `credentials.cozystack.io`,
          `helm.toolkit.fluxcd.io`, `kubernetes.io` and `k8s.io` are rejected. See docs/mint-service/accounts-and-engines.md.
        type: object
        additionalProperties:
          type: string
          maxLength: 63
          pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
      valuesPath:
        description: >-
          The dot-separated path under which the verifiers are passed to the chart as Helm values. It must start with an
          underscore, because tenants cannot set such values.
        type: string
        pattern: ^_[A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$
      chartNamesSecrets:
        description: >-
          If true, the chart locates its account Secrets without using the Helm release name. A HelmRelease may then set
          `releaseName`, `targetNamespace` or `kubeConfig`, or have a long name. A conversion then skips the check that the
          deployed chart uses the account Secrets.
        type: boolean
      accounts:
        description: >-
          The sources of usernames. An application has the accounts from all sources. If any source assigns an account to the
          platform, the platform owns it.
        type: array
        minItems: 1
        maxItems: 64
        items:
          description: One source of accounts.
          type: object
          x-kubernetes-preserve-unknown-fields: true
          required: [kind]
          x-kubernetes-validations:
            - rule: has(self.path) == (self.kind in ['ValuesMap', 'ValuesList'])
              message: goes with kinds ValuesMap and ValuesList, and only with them
              fieldPath: .path
            - rule: "!has(self.nameField) || self.kind == 'ValuesList'"
              message: goes with kind ValuesList only
              fieldPath: .nameField
            - rule: has(self.name) == (self.kind == 'Static')
              message: goes with kind Static, and only with it
              fieldPath: .name
            - rule: "!has(self.when) || self.kind == 'Static'"
              message: goes with kind Static only
              fieldPath: .when
            - rule: "!has(self.owner) || self.kind in ['ValuesMap', 'ValuesList', 'Static']"
              message: is what the expression or the webhook answers for each account
              fieldPath: .owner
            - rule: has(self.expression) == (self.kind == 'Expression')
              message: goes with kind Expression, and only with it
              fieldPath: .expression
            - rule: has(self.webhook) == (self.kind == 'Webhook')
              message: goes with kind Webhook, and only with it
              fieldPath: .webhook
          properties:
            kind:
              description: >-
                The type of source. `ValuesMap` uses the keys of a map in the application's values. `ValuesList` uses the entries
                of a list in the values, or one field of each entry. `Static` gives every application the same account.
                `Expression` uses the result of a CEL expression. `Webhook` uses the response of an HTTPS server.
              type: string
              enum: [ValuesMap, ValuesList, Static, Expression, Webhook]
            path:
              description: >-
                For `ValuesMap` and `ValuesList`, the dotted name of the map or list in the application's values, such as `users`.
              type: string
              pattern: &dotted ^[A-Za-z_][A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$
            nameField:
              description: >-
                For `ValuesList`, the field of an entry that holds the username. Without it, the entries are the usernames
                themselves.
              type: string
              minLength: 1
            name:
              description: For `Static`, the username.
              type: string
              minLength: 1
              maxLength: 63
            owner:
              description: >-
                The owner of the accounts. Defaults to `tenant`. Accounts owned by the platform cannot be minted, and prevent a
                tenant from minting an account with the same name.
              type: string
              enum: [tenant, platform]
            when:
              description: >-
                For `Static`, the dotted name of a setting in the application's values. The account exists while that setting is
                true. An absent setting takes its default from `openAPISchema`, and counts as true if it has none.
              type: string
              pattern: *dotted
            expression:
              description: >-
                For `Expression`, the expression in CEL. It sees the application's values as `spec`, and its namespace, name and
                labels as `metadata`. It returns a list of usernames, or of objects with `name` and optionally `username` and
                `owner`. Their defaults are the name and `tenant`. A field that an application lacks is an error, so guard it with
                `has()`. An expression is stopped after 10,000 steps.
              type: string
              minLength: 1
              maxLength: 4096
            webhook:
              description: For `Webhook`, the server that returns an application's accounts.
              type: object
              x-kubernetes-preserve-unknown-fields: true
              required: [clientConfig]
              properties:
                clientConfig: *clientConfig
                timeoutSeconds: *timeoutSeconds
                values:
                  description: >-
                    The dotted names of the application's values that the webhook receives. It receives no others, and by default
                    none.
                  type: array
                  items:
                    type: string
                    pattern: *dotted
      legacy:
        description: >-
          Where an older chart stores its passwords, for use by a conversion. While a user's password is stored there, minting or
          revoking returns a warning and the account is not seeded. Defaults to the Secret `{release}-credentials`, with each
          username as a key. The Cozystack Redis chart requires `{secretName: "{release}-auth", key: password}`. See
          docs/platform/converting-applications.md.
        type: object
        x-kubernetes-preserve-unknown-fields: true
        properties:
          secretName:
            description: >-
              The name of that Secret, where `{release}` is replaced with the release name. For a chart with one Secret per
              user, include `{user}` once. A Secret whose name matches belongs to the user in its `username` key or, without that
              key, to the user in its name. Secrets of other Helm releases are ignored, and a Secret that Helm did not install must
              have the exact username in its name.
            type: string
            maxLength: 253
            pattern: ^[a-z0-9.{}-]+$
          key:
            description: >-
              The key that holds the password, for a Secret with a single account. Defaults to `password` if `secretName` contains
              `{user}`.
            type: string
            maxLength: 253
            pattern: ^[-._a-zA-Z0-9]+$
      status:
        description: Reserved for the engine to report that a password is in use. Setting this field is currently rejected.
        type: object
        x-kubernetes-preserve-unknown-fields: true
