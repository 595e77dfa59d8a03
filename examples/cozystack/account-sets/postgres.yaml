# For Cozystack's Postgres "orders", whose values have the database "orders" and the user "shop". See docs/platform/cozystack.md.
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: { name: orders, namespace: tenant-acme }
spec:
  server:
    engine: postgresql
    adminSecret: postgres-orders-superuser
    host: postgres-orders-rw
    replicas: [postgres-orders-instances]
    clientHost: postgres-orders-rw.tenant-acme.svc.cozy.local
    database: orders
    owners: [orders_admin, shop] # the chart's role for this database, and each of its users that has created tables
    tls: { mode: verify-ca, caSecret: postgres-orders-ca }
    clientTLS: { mode: verify-ca }
  accounts:
    - { name: web, access: owner, deliverTo: shop/orders }
  teams:
    - { name: analysts, access: read, maxTTL: 8h }
---
# The chart has no headless Service. This one resolves to every instance, so that a revocation reaches all of them.
apiVersion: v1
kind: Service
metadata: { name: postgres-orders-instances, namespace: tenant-acme }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { cnpg.io/cluster: postgres-orders, cnpg.io/podRole: instance }
  ports: [{ name: postgres, port: 5432 }]
---
# Tenant administrators can already mint. This lets members of the "use" group mint and revoke their own passwords.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: orders-analysts, namespace: tenant-acme }
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    resourceNames: [orders.analysts]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: orders-analysts, namespace: tenant-acme }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders-analysts }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: tenant-acme-use }
