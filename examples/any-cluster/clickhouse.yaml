# A Login needs `settleSeconds: 150`: the kubelet takes a minute or two to update the file.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: events.web.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: sha256
    credentials.cozystack.io/username: web
    credentials.cozystack.io/key: web.xml
    credentials.cozystack.io/template: |
      <clickhouse>
        <users>
          <default remove="remove"/>
          <{username}>
            <password_sha256_hex>{value}</password_sha256_hex>
            <networks><ip>::/0</ip></networks>
            <profile>default</profile>
            <quota>default</quota>
          </{username}>
        </users>
      </clickhouse>
---
apiVersion: v1
kind: Pod
metadata:
  name: events
spec:
  containers:
    - name: clickhouse
      image: docker.io/clickhouse/clickhouse-server:25.8
      env:
        - { name: CLICKHOUSE_SKIP_USER_SETUP, value: "1" } # the image must not write to users.d
      readinessProbe: { httpGet: { path: /ping, port: 8123 }, periodSeconds: 2 }
      volumeMounts:
        - { name: accounts, mountPath: /etc/clickhouse-server/users.d } # no subPath: it never updates
  volumes:
    - name: accounts
      projected:
        sources:
          # Listing the key makes the pod wait for the first password. Without the file, `default` can log in without a
          # password.
          - secret: { name: events.web.account, items: [{ key: web.xml, path: web.xml }] }
