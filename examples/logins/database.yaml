apiVersion: v1
kind: Namespace
metadata:
  name: db
---
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: orders.web-a.account
  namespace: db
  labels:
    credentials.cozystack.io/account: "true"
    cnpg.io/reload: "true"
  annotations:
    credentials.cozystack.io/format: scram-sha-256
    credentials.cozystack.io/deliver-to: shop/orders # the Login that gets the password
stringData:
  username: web-a
---
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: orders.web-b.account
  namespace: db
  labels:
    credentials.cozystack.io/account: "true"
    cnpg.io/reload: "true"
  annotations:
    credentials.cozystack.io/format: scram-sha-256
    credentials.cozystack.io/deliver-to: shop/orders
stringData:
  username: web-b
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: orders
  namespace: db
spec:
  instances: 1
  imageName: ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie
  storage: { size: 1Gi }
  bootstrap:
    initdb:
      postInitSQL: # what either account creates belongs to app (docs/databases/using-cloudnativepg.md)
        - CREATE ROLE "web-a" IN ROLE app; ALTER ROLE "web-a" SET role = app
        - CREATE ROLE "web-b" IN ROLE app; ALTER ROLE "web-b" SET role = app
  managed:
    roles:
      - name: web-a
        login: true
        inRoles: [app] # the owner of the database "app"
        passwordSecret: { name: orders.web-a.account }
      - name: web-b
        login: true
        inRoles: [app]
        passwordSecret: { name: orders.web-b.account }
      - name: app
        login: false # its members can set its password, so it must not log in
