apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata:
  name: blog
  namespace: db
spec:
  server:
    engine: mariadb
    host: blog
    adminSecret: blog-admin # the Secret from which the server takes root's password
    database: wordpress
    createDatabase: true
    tls: { mode: disable } # the example's server has no certificate. In production, give it one
    clientTLS: { mode: disable } # newer clients insist on TLS unless they are told
  accounts:
    - name: web # an application: blog.web-a and blog.web-b are two passwords of one user
      username: wordpress
      dualPassword: true # see docs/applications/logins-and-rotation.md
      access: owner
      deliverTo: shop/blog
    - name: jane # a person: blog.jane
      access: read
      maxTTL: 1h
