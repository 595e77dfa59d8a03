# A new kind of application, and one instance with two users. See docs/mint-service/declaring-accounts.md.
apiVersion: cozystack.io/v1alpha1
kind: ApplicationDefinition
metadata: { name: broker }
spec:
  application: { kind: Broker, plural: brokers, singular: broker, openAPISchema: "{}" }
  release:
    prefix: broker-
    chartRef: { kind: OCIRepository, name: broker, namespace: cozy-system }
  credentials:
    format: { name: rabbitmq-sha256 } # or scram-sha-256, bcrypt, sha256, ...
    accounts:
      - { kind: ValuesMap, path: users } # one account for each key of spec.values.users
      - { kind: Static, name: admin, owner: platform } # reserved: nobody can mint its password
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: broker-jobs # must end with the label application.name
  namespace: tenant-demo
  labels:
    apps.cozystack.io/application.group: apps.cozystack.io
    apps.cozystack.io/application.kind: Broker # spec.application.kind of the definition
    apps.cozystack.io/application.name: jobs
spec:
  interval: 5m
  chartRef: { kind: OCIRepository, name: broker, namespace: cozy-system }
  values:
    users:
      producer: {}
      consumer: {}
