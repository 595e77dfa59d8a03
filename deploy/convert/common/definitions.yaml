# The kinds to convert, each with the block that its ApplicationDefinition will have after its chart has switched. If
# the definition in the cluster already has a different block, nothing is converted. An additional reserved name does
# not count as a difference. Adapt this file to your kinds and platform accounts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mintonce-convert-definitions
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-10"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  definitions.yaml: |
    apiVersion: cozystack.io/v1alpha1
    kind: ApplicationDefinition
    metadata:
      name: postgres
    spec:
      application:
        kind: Postgres
      credentials:
        format: {kind: BuiltIn, name: scram-sha-256}
        secretLabels:
          cnpg.io/reload: "true"
        accounts:
          - {kind: ValuesMap, path: users}
          - {kind: Static, name: postgres, owner: platform}
          - {kind: Static, name: app, owner: platform}
          - {kind: Static, name: streaming_replica, owner: platform}
          - {kind: Static, name: cnpg_pooler_pgbouncer, owner: platform}
    ---
    apiVersion: cozystack.io/v1alpha1
    kind: ApplicationDefinition
    metadata:
      name: mariadb
    spec:
      application:
        kind: MariaDB
      credentials:
        format: {kind: BuiltIn, name: mysql-native}
        secretLabels:
          k8s.mariadb.com/watch: ""
        accounts:
          - {kind: ValuesMap, path: users}
          - {kind: Static, name: root, owner: platform}
          - {kind: Static, name: mariadb.sys, owner: platform}
          - {kind: Static, name: repl, owner: platform}
    ---
    apiVersion: cozystack.io/v1alpha1
    kind: ApplicationDefinition
    metadata:
      name: clickhouse
    spec:
      application:
        kind: ClickHouse
      credentials:
        format: {kind: BuiltIn, name: sha256}
        secretLabels:
          reconcile.fluxcd.io/watch: Enabled
        valuesPath: _accounts
        accounts:
          - {kind: ValuesMap, path: users}
          - {kind: Static, name: backup, owner: platform}
          - {kind: Static, name: default, owner: platform}
          - {kind: Static, name: clickhouse_operator, owner: platform}
