# An AccountSet for an existing MySQL server. First create the admin user (docs/databases/admin-user.md), the Secret
# catalog-admin with the keys username and password, and the Secret catalog-ca with the server CA as ca.crt.
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata:
  name: catalog
  namespace: db
spec:
  server:
    engine: mysql
    adminSecret: catalog-admin
    host: catalog.db.svc
    database: my_app
    tls:
      caSecret: catalog-ca # clients get this CA too: see examples/libraries/README.md
  accounts:
    - name: web
      privileges: [ALL]
      deliverTo: shop/catalog
      dualPassword: true # one user with two passwords (docs/applications/logins-and-rotation.md)
    - name: jane
      privileges: [SELECT]
      maxTTL: 1h
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: catalog
  namespace: shop
spec:
  credentials:
    namespace: db
    names: [catalog.web-a, catalog.web-b]
