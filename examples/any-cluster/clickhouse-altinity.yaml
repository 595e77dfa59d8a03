# The users files are tested on ClickHouse. The rest is not, and is based on the source code of the Altinity operator 0.25.6.
# A Login needs `settleSeconds: 150`: the kubelet takes a minute or two to update the file.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: reports.web.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: sha256
    credentials.cozystack.io/username: web
    credentials.cozystack.io/key: web.xml
    credentials.cozystack.io/template: |
      <clickhouse>
        <account>
          <password_sha256_hex>{value}</password_sha256_hex>
          <networks><ip>::/0</ip></networks>
          <profile>default</profile>
          <quota>default</quota>
        </account>
      </clickhouse>
---
apiVersion: clickhouse.altinity.com/v1
kind: ClickHouseInstallation
metadata:
  name: reports
spec:
  configuration:
    clusters:
      - name: main
        secret: { auto: "true" } # distributed queries would otherwise log in as `default`
    settings:
      # ClickHouse watches the file only if the server settings also refer to it.
      include_from: /etc/clickhouse-server/secrets.d/account/reports.web.account/web.xml
    files:
      # The operator owns users.d, and mounts this key in secrets.d. The pods wait for the first mint.
      account:
        valueFrom: { secretKeyRef: { name: reports.web.account, key: web.xml } }
      # This name must sort after the operator's chop-generated-users.xml, which adds `default`.
      users.d/web.xml: |
        <clickhouse>
          <include_from>/etc/clickhouse-server/secrets.d/account/reports.web.account/web.xml</include_from>
          <users>
            <default remove="remove"/>
            <web incl="account"/>
          </users>
        </clickhouse>
