# An AccountSet for a MySQL server that you already run. First create the operator's login (docs/account-sets-login.md),
# the Secret catalog-admin with its keys username and password, and the Secret catalog-ca with the server's CA as ca.crt.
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
      caSecret: catalog-ca
    clientTLS:
      mode: require # clients encrypt. To check the certificate too, they need the CA: see docs/tls.md
  accounts:
    - name: web
      privileges: [ALL]
      deliverTo: shop/catalog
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
