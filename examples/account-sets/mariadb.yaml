# An AccountSet for an existing MariaDB server. First create the admin user (docs/databases/admin-user.md), the Secret
# cart-admin with the keys username and password, and the Secret cart-ca with the server CA as ca.crt.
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
      caSecret: cart-ca # clients get this CA too: see examples/libraries/README.md
  accounts:
    - name: web
      privileges: [ALL]
      deliverTo: shop/cart
      dualPassword: true # one user with two passwords (docs/applications/logins-and-rotation.md)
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
