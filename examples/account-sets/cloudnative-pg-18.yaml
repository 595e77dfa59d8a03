# An AccountSet for a Cluster of CloudNativePG, with a standby. See "With CloudNativePG" in docs/account-sets.md.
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
      database: app
      # The login of mintonce's operator. CloudNativePG generates its password, in the Secret billing-app.
      # Never list it in managed.roles: CloudNativePG would take away its right to revoke.
      owner: mintonce
      postInitApplicationSQL:
        # The role app takes the database over. The role app_read can read the tables that app creates.
        - CREATE ROLE app
        - ALTER DATABASE app OWNER TO app
        - CREATE ROLE app_read
        - ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT USAGE ON SCHEMAS TO app_read
        - ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT SELECT ON TABLES TO app_read
        # The operator can manage users, and give them these two roles.
        - ALTER ROLE mintonce CREATEROLE
        - GRANT pg_signal_backend, pg_read_all_stats TO mintonce
        - GRANT app, app_read TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET FALSE
  managed:
    services:
      additional:
        # This name has the address of every instance, so that a revoke ends the sessions on all of them.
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
    adminSecret: billing-app # the operator's login: do not give this Secret to an application
    host: billing-rw
    replicas: [billing-instances]
    database: app
    tls:
      caSecret: billing-ca # CloudNativePG makes it
  accounts:
    - name: web
      role: app
      deliverTo: shop/billing
    - name: jane
      memberOf: [app_read]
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
