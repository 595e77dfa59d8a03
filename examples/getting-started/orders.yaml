apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: { name: orders, namespace: db }
spec:
  server:
    engine: postgresql
    host: orders
    adminSecret: orders-admin # the credentials of a least-privilege admin user
    database: app
    createDatabase: true
    tls: { caSecret: orders-ca } # the operator and all clients verify the server with this CA
  accounts:
    - name: web # an application: orders.web-a and orders.web-b alternate
      access: owner
      deliverTo: shop/orders
  teams:
    - name: analysts # each person who mints orders.analysts gets their own user
      access: read
      maxTTL: 8h
