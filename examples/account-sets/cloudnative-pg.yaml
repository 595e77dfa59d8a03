# For a new Cluster, use cloudnative-pg-18.yaml. This file is kept for existing installations and works only on
# PostgreSQL 15.
# Before you upgrade the Cluster, follow "An admin user that is a managed role" in docs/installation/upgrading-from-earlier-versions.md.
#
# An AccountSet for a CloudNativePG Cluster. CloudNativePG manages one role: the admin user for the AccountSet operator.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: billing
  namespace: db
spec:
  instances: 1 # with more, list the standbys in the AccountSet's server.replicas
  imageName: ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie
  storage: { size: 1Gi }
  smartShutdownTimeout: 10 # the operator stays connected, and would delay each shutdown by three minutes
  bootstrap:
    initdb:
      database: app
      owner: app
      # A managed role cannot have the ADMIN option. For an existing Cluster, run these as postgres.
      postInitApplicationSQL:
        - CREATE ROLE mintonce
        - GRANT app, pg_read_all_data TO mintonce WITH ADMIN OPTION
  managed:
    roles:
      - name: mintonce
        login: true
        createrole: true
        inRoles: [app, pg_read_all_data, pg_read_all_stats, pg_signal_backend]
        passwordSecret: { name: billing-admin.account }
      - name: app
        login: false # the accounts act as this role, and could otherwise give it a password
---
# This account and Login generate the Secret billing-admin, which keeps the password out of the manifests.
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: billing-admin.account
  namespace: db
  labels:
    credentials.cozystack.io/account: "true"
    cnpg.io/reload: "true"
  annotations:
    credentials.cozystack.io/format: scram-sha-256
    credentials.cozystack.io/deliver-to: db/billing-admin
stringData:
  username: mintonce
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: billing-admin
  namespace: db
spec:
  credentials:
    names: [billing-admin]
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata:
  name: billing
  namespace: db
spec:
  server:
    engine: postgresql
    adminSecret: billing-admin
    host: billing-rw.db.svc
    database: app
    tls:
      caSecret: billing-ca # created by CloudNativePG
  accounts:
    - name: web
      role: app
      deliverTo: shop/billing
    - name: jane
      memberOf: [pg_read_all_data] # also reads every other database, and every verifier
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
