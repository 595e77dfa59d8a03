apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: { name: orders, namespace: db }
spec:
  server:
    engine: postgresql
    host: orders.db.example.org
    adminSecret: orders-admin
    database: app
    tls: { caSecret: orders-ca }
    tunnel: { service: orders-relay, port: 5432 }
  teams:
    - name: analysts
      access: read
      maxTTL: 8h
