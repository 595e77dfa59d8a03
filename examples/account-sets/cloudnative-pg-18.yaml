# An AccountSet for a CloudNativePG Cluster with a standby. See "Using an AccountSet" in docs/databases/using-cloudnativepg.md.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: billing
  namespace: db
spec:
  instances: 2
  imageName: ghcr.io/cloudnative-pg/postgresql:18-minimal-trixie
  storage: { size: 1Gi }
  smartShutdownTimeout: 10 # the operator stays connected, and would delay each shutdown by three minutes
  bootstrap:
    initdb:
      # The admin user for the AccountSet operator. CloudNativePG generates its password in the Secret billing-app.
      # Never list it in managed.roles: CloudNativePG would remove the privileges that it needs to revoke passwords.
      owner: mintonce
      database: mintonce # CloudNativePG always creates one database. This one stays empty
      postInitApplicationSQL: # grants the admin user what it needs, without making it a superuser
        - ALTER ROLE mintonce CREATEROLE CREATEDB
        - GRANT pg_signal_backend, pg_read_all_stats TO mintonce
  managed:
    services:
      additional:
        # Revoking a password must terminate sessions on every instance, but billing-ro and billing-r route each
        # connection to only one. This name resolves to all instances, including unready ones, which can still have
        # sessions. CloudNativePG adds the name to the server certificate.
        - selectorType: r
          serviceTemplate:
            metadata: { name: billing-instances }
            spec: { clusterIP: None, publishNotReadyAddresses: true }
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata:
  name: billing
  namespace: db
spec:
  server:
    engine: postgresql
    adminSecret: billing-app # the admin credentials: do not give this Secret to an application
    adminDatabase: mintonce # the admin user owns it, and can connect even if the database postgres is closed to PUBLIC
    host: billing-rw
    replicas: [billing-instances]
    database: app
    createDatabase: true
    tls:
      caSecret: billing-ca # created by CloudNativePG. Applications and people get this CA too
  accounts:
    - name: web
      access: owner
      deliverTo: shop/billing
    - name: jane
      access: read
      maxTTL: 1h
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: billing
  namespace: shop
spec:
  credentials:
    namespace: db
    names: [billing.web-a, billing.web-b]
  secret:
    caFile: /etc/database/ca.crt # where the application mounts the ca.crt key of the Secret
