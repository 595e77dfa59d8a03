# For a fork of the Cozystack RabbitMQ chart, with version 1.20 or later of the topology operator: see examples/cozystack/README.md.
apiVersion: cozystack.io/v1alpha1
kind: ApplicationDefinition
metadata:
  name: rabbitmq
spec:
  application:
    kind: RabbitMQ
  credentials:
    # A definition stores its value under the key "password", where the operator would take a hash for the password itself.
    format: { kind: BuiltIn, name: plaintext }
    secretLabels:
      rabbitmq.com/topology-operator: "true"
    legacy: { secretName: "{release}-{user}-credentials" }
    accounts:
      - { kind: ValuesMap, path: users }
