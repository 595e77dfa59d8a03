apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: orders.web.account
  labels:
    credentials.cozystack.io/account: "true" # mintonce may write it
    cnpg.io/reload: "true" # CloudNativePG notices a change
  annotations:
    credentials.cozystack.io/format: scram-sha-256
stringData:
  username: web
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: orders
spec:
  instances: 1
  imageName: ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie
  storage: { size: 1Gi }
  bootstrap:
    initdb:
      postInitSQL: # what web creates belongs to app (docs/databases/using-cloudnativepg.md)
        - CREATE ROLE web IN ROLE app; ALTER ROLE web SET role = app
  managed:
    roles:
      - name: web
        login: true
        inRoles: [app] # the owner of the database "app"
        passwordSecret: { name: orders.web.account }
      - name: app
        login: false # its members can set its password, so it must not log in
