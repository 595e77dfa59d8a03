# For a fork of the Cozystack MongoDB chart: see examples/cozystack/README.md.
apiVersion: cozystack.io/v1alpha1
kind: ApplicationDefinition
metadata:
  name: mongodb
spec:
  application:
    kind: MongoDB
  credentials:
    # The Percona operator does not accept verifiers.
    format: { kind: BuiltIn, name: plaintext }
    legacy: { secretName: "{release}-user-{user}" }
    accounts:
      - { kind: ValuesMap, path: users }
      - { kind: Static, name: backup, owner: platform }
      - { kind: Static, name: clusterAdmin, owner: platform }
      - { kind: Static, name: clusterMonitor, owner: platform }
      - { kind: Static, name: databaseAdmin, owner: platform }
      - { kind: Static, name: userAdmin, owner: platform }
