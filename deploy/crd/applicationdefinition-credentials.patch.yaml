# Adds spec.credentials to the platform's ApplicationDefinition, a JSON patch (RFC 6902) that can be applied twice:
#
#   kubectl patch crd applicationdefinitions.cozystack.io --type=json \
#     --patch-file=deploy/crd/applicationdefinition-credentials.patch.yaml
#
# Unknown fields are kept, not pruned. Most clients do not ask the API server for strict validation, and a pruned
# `onwer: platform` would hand a platform account to a tenant; mintonce refuses the whole block instead and names the
# field. There are no defaults: what is read back is what was written, and equals the annotation
# credentials.cozystack.io/definition where somebody has both.
- op: test
  path: /spec/versions/0/name
  value: v1alpha1
- op: add
  path: /spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/credentials
  value:
    description: >-
      How the passwords of this kind of application are minted, and which accounts it has. mintonce serves the kind when
      this block is here, and refuses every mint of the kind while anything in it is unknown or wrong.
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
        description: What is stored for a password, so that the engine can check it.
        type: object
        x-kubernetes-preserve-unknown-fields: true
        required: [name]
        x-kubernetes-validations:
          - rule: "has(self.webhook) == (has(self.kind) && self.kind == 'Webhook')"
            message: goes with kind Webhook, and only with it
            fieldPath: .webhook
        properties:
          kind:
            description: BuiltIn when left out. Webhook asks an HTTPS server for each stored value.
            type: string
            enum: [BuiltIn, Webhook]
          name:
            description: >-
              Of a built-in format: scram-sha-256 (PostgreSQL), mysql-native (MariaDB), caching_sha2_password (MySQL), sha256
              (ClickHouse), rabbitmq-sha256 (RabbitMQ), rabbitmq-sha512 (its topology operator), redis-acl (Redis, without valuesPath),
              htpasswd-sha1 (Envoy Gateway, without valuesPath), bcrypt, sha512-crypt or apr1
              (basic authentication; bcrypt for NATS as well), or plaintext, for an engine that takes nothing else and whose password the platform can then
              read. Of a webhook: what it is sent.
            type: string
            minLength: 1
          webhook:
            description: >-
              Who derives the stored value. It is sent the password, and so is part of what keeps it. Any failure of it fails
              the mint, and nothing is written.
            type: object
            x-kubernetes-preserve-unknown-fields: true
            required: [clientConfig]
            properties:
              clientConfig: &clientConfig
                description: Where the webhook is, as in admissionregistration.k8s.io/v1. Give either service or url.
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                  - rule: has(self.service) != has(self.url)
                    message: exactly one of service and url is required
                properties:
                  service:
                    description: A Service of the cluster.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    required: [name, namespace]
                    properties:
                      name:
                        description: Name of the Service.
                        type: string
                        maxLength: 63
                        pattern: &label ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      namespace:
                        description: Namespace of the Service.
                        type: string
                        maxLength: 63
                        pattern: *label
                      port:
                        description: 443 when left out.
                        type: integer
                        minimum: 1
                        maximum: 65535
                      path:
                        description: The path of the request, / when left out, without a query.
                        type: string
                        pattern: ^/[^?#\s\\]*$
                  url:
                    description: >-
                      Its address, without user, query or fragment. Redirects are not followed. Only hosts that the configuration of
                      mintonce allows (MINTONCE_WEBHOOK_HOSTS) are called.
                    type: string
                    pattern: ^https://[^/?#@\s\\]+(/[^?#@\s\\]*)?$
                  caBundle:
                    description: >-
                      The authorities that may have signed its certificate, PEM in base64. The system's own when left out. Where
                      mintonce runs as a worker it cannot check them: kinds with a webhook are not served there.
                    type: string
                    minLength: 1
                    format: byte
              timeoutSeconds: &timeoutSeconds
                description: How long one answer may take, 5 when left out.
                type: integer
                minimum: 1
                maximum: 10
              storesPlaintext:
                description: >-
                  Whether the value that it answers may contain the password. When it may not, such a value fails the mint.
                type: boolean
      secretLabels:
        description: >-
          Labels of every account Secret, by which the engine's operator notices a new password, such as
          cnpg.io/reload "true". Labels under internal.cozystack.io, apps.cozystack.io, credentials.cozystack.io,
          helm.toolkit.fluxcd.io, kubernetes.io and k8s.io are refused.
        type: object
        additionalProperties:
          type: string
          maxLength: 63
          pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
      valuesPath:
        description: >-
          Dotted name of a Helm value under which the chart finds the stored values, when it takes them as values. The first
          character is an underscore: tenants cannot set such a value.
        type: string
        pattern: ^_[A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$
      chartNamesSecrets:
        description: >-
          The chart does not derive the names of account Secrets from Helm's release name. A HelmRelease may then set
          releaseName, targetNamespace or kubeConfig, or have a long name.
        type: boolean
      accounts:
        description: >-
          Where the accounts of an application come from. The accounts of all sources count; one that any source calls the
          platform's is the platform's.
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
              description: |-
                ValuesMap - the keys of a map in the application's values.
                ValuesList - a field of each entry of a list in the application's values, or the entries of a list of usernames.
                Static - one account of every application.
                Expression - what a CEL expression returns.
                Webhook - what an HTTPS server answers. It is sent the values that are listed, and nothing else.
              type: string
              enum: [ValuesMap, ValuesList, Static, Expression, Webhook]
            path:
              description: Dotted name of the map or list in the application's values, such as users.
              type: string
              pattern: &dotted ^[A-Za-z_][A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$
            nameField:
              description: The field of a list's entry that holds the username. When left out, the list holds the usernames themselves.
              type: string
              minLength: 1
            name:
              description: The username.
              type: string
              minLength: 1
              maxLength: 63
            owner:
              description: >-
                tenant when left out. Accounts of the platform are never minted, and keep a tenant from minting one of the
                same name.
              type: string
              enum: [tenant, platform]
            when:
              description: >-
                Dotted name of a setting in the application's values. The account is there while the setting is true; an absent
                setting takes the default of openAPISchema, or true where that has none.
              type: string
              pattern: *dotted
            expression:
              description: >-
                In CEL. Sees `spec`, the application's values, and `metadata` (namespace, name, labels), and returns a list of
                usernames or of {name, username, owner}; the username is the name when left out, and the owner tenant. A field
                that an application lacks is an error: ask with has() first. An expression that takes more than 10000 steps
                is stopped.
              type: string
              minLength: 1
              maxLength: 4096
            webhook:
              description: Who answers with the accounts of an application.
              type: object
              x-kubernetes-preserve-unknown-fields: true
              required: [clientConfig]
              properties:
                clientConfig: *clientConfig
                timeoutSeconds: *timeoutSeconds
                values:
                  description: Dotted names of the application's values that it is sent. None when left out.
                  type: array
                  items:
                    type: string
                    pattern: *dotted
      legacy:
        description: >-
          Where the passwords of applications from before the conversion are. When left out, in the Secret
          {release}-credentials, with the username as the key.
        type: object
        x-kubernetes-preserve-unknown-fields: true
        properties:
          secretName:
            description: Name of that Secret; {release} stands for the name of the application's release.
            type: string
            maxLength: 253
            pattern: ^[a-z0-9.{}-]+$
          key:
            description: The key that holds the password, for an application with a single account.
            type: string
            maxLength: 253
            pattern: ^[-._a-zA-Z0-9]+$
      status:
        description: Reserved for the engine's word that a password is in use. Refused for now.
        type: object
        x-kubernetes-preserve-unknown-fields: true
