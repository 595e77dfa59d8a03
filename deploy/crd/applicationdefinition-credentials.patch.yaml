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
      The accounts of this kind of application, and how their passwords are stored. mintonce serves the kind if this block
      is present. It refuses every mint of the kind while anything in the block is unknown or wrong. See
      docs/platform/definitions.md.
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
        description: The format of the verifiers, which is what mintonce stores so that the engine can check a password.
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
              With `BuiltIn`, the default, mintonce computes each verifier. With `Webhook`, it asks an HTTPS server for it.
            type: string
            enum: [BuiltIn, Webhook]
          name:
            description: >-
              The format's name. A webhook receives it in each request. The built-in formats are `scram-sha-256` (PostgreSQL),
              `mysql-native` (MariaDB), `caching_sha2_password` (MySQL), `sha256` (ClickHouse), `rabbitmq-sha256` (RabbitMQ),
              `rabbitmq-sha512` (its topology operator), `redis-acl` (Redis, without `valuesPath`), `htpasswd-sha1` (Envoy
              Gateway, without `valuesPath`), `bcrypt` (basic authentication and NATS), `sha512-crypt` and `apr1` (basic
              authentication), and `plaintext`. The last is for an engine that takes nothing else, and it lets the platform read
              the password. See docs/accounts.md.
            type: string
            minLength: 1
          webhook:
            description: >-
              The server that computes the verifiers. It receives each password, so you must trust it. If it fails, the mint
              fails, and nothing is written.
            type: object
            x-kubernetes-preserve-unknown-fields: true
            required: [clientConfig]
            properties:
              clientConfig: &clientConfig
                description: Where the webhook is, as in `admissionregistration.k8s.io/v1`. Give either `service` or `url`.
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
                      The webhook's HTTPS address, without a user, a query or a fragment. mintonce follows no redirects, and calls
                      only the hosts that `MINTONCE_WEBHOOK_HOSTS` allows.
                    type: string
                    pattern: ^https://[^/?#@\s\\]+(/[^?#@\s\\]*)?$
                  caBundle:
                    description: >-
                      The CAs that may have signed the webhook's certificate, as PEM in base64. The default is the system's CAs. A
                      worker cannot check them, so it does not serve a kind that has a webhook.
                    type: string
                    minLength: 1
                    format: byte
              timeoutSeconds: &timeoutSeconds
                description: How long one call may take. The default is 5.
                type: integer
                minimum: 1
                maximum: 10
              storesPlaintext:
                description: >-
                  If true, the value that the webhook returns may contain the password. Otherwise such a value fails the mint.
                type: boolean
      secretLabels:
        description: >-
          Labels for each account Secret, such as `cnpg.io/reload: "true"`, which makes the engine's operator notice a new
          password. Labels under `internal.cozystack.io`, `apps.cozystack.io`, `credentials.cozystack.io`,
          `helm.toolkit.fluxcd.io`, `kubernetes.io` and `k8s.io` are refused. See docs/engines.md.
        type: object
        additionalProperties:
          type: string
          maxLength: 63
          pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
      valuesPath:
        description: >-
          Passes the verifiers to the chart as Helm values, under this dotted name. It must start with an underscore, because
          tenants cannot set such a value.
        type: string
        pattern: ^_[A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$
      chartNamesSecrets:
        description: >-
          If true, the chart finds its account Secrets in its own way, and not by Helm's release name. A HelmRelease may then set
          `releaseName`, `targetNamespace` or `kubeConfig`, or have a long name. A conversion then does not check that the
          deployed chart uses the account Secrets.
        type: boolean
      accounts:
        description: >-
          The sources of an application's usernames. An application has the accounts of all of them. If any source gives an
          account to the platform, it is the platform's.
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
                The kind of source. `ValuesMap` takes the keys of a map in the application's values. `ValuesList` takes the
                entries of a list there, or one field of each. `Static` gives every application the same account. `Expression`
                takes what a CEL expression returns. `Webhook` takes what an HTTPS server returns.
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
                Who owns the accounts. The default is `tenant`. An account of the platform is never minted, and keeps a tenant
                from minting one with the same name.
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
          Where an older chart keeps its passwords, so that a conversion can read them. While a user's password is
          there, a mint or revoke warns, and the account is not seeded. The default is the Secret
          `{release}-credentials`, with each username as a key. Cozystack's Redis needs
          `{secretName: "{release}-auth", key: password}`. See docs/platform/converting.md.
        type: object
        x-kubernetes-preserve-unknown-fields: true
        properties:
          secretName:
            description: >-
              That Secret's name, in which `{release}` stands for the name of the application's release. It cannot depend
              on the user. So a chart that keeps one Secret for each user, as Cozystack's RabbitMQ and MongoDB do, cannot
              be converted, and a mint or revoke does not warn of its passwords.
            type: string
            maxLength: 253
            pattern: ^[a-z0-9.{}-]+$
          key:
            description: The key that holds the password, for an application with a single account.
            type: string
            maxLength: 253
            pattern: ^[-._a-zA-Z0-9]+$
      status:
        description: Reserved for the engine's report that a password is in use. It is refused for now.
        type: object
        x-kubernetes-preserve-unknown-fields: true
