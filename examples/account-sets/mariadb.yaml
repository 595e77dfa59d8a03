# An AccountSet for a MariaDB server that you already run. First create the operator's login (docs/account-sets-login.md),
# the Secret cart-admin with its keys username and password, and the Secret cart-ca with the server's CA as ca.crt.
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata:
  name: cart
  namespace: db
spec:
  server:
    engine: mariadb
    adminSecret: cart-admin
    host: cart.db.svc
    database: my_app
    tls:
      caSecret: cart-ca
    clientTLS:
      mode: require # clients encrypt. To check the certificate too, they need the CA: see docs/tls.md
  accounts:
    - name: web
      privileges: [ALL]
      deliverTo: shop/cart
    - name: jane
      privileges: [SELECT]
      maxTTL: 1h
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: cart
  namespace: shop
spec:
  credentials:
    namespace: db
    names: [cart.web-a, cart.web-b]
