# For Cozystack's MariaDB "cart", whose values have the database "cart". See docs/platform/cozystack.md.
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: { name: cart, namespace: tenant-acme }
spec:
  server:
    engine: mariadb
    adminSecret: mariadb-cart-credentials # each key is a username
    adminUser: root
    adminSecretKeys: { password: root }
    # With `replicas: 1` in the values, there is no "-primary" Service. Use mariadb-cart here and in clientHost.
    host: mariadb-cart-primary
    replicas: [mariadb-cart-internal] # mariadb-operator's headless Service
    clientHost: mariadb-cart-primary.tenant-acme.svc.cozy.local
    database: cart
    tls: { mode: verify-ca, caSecret: mariadb-cart-ca-bundle }
    clientTLS: { mode: verify-ca }
  accounts:
    - { name: web, access: owner, deliverTo: shop/cart }
  teams:
    - { name: analysts, access: read, maxTTL: 8h }
---
# Tenant administrators can already mint. This lets members of the "use" group mint and revoke their own passwords.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: cart-analysts, namespace: tenant-acme }
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    resourceNames: [cart.analysts]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: cart-analysts, namespace: tenant-acme }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: cart-analysts }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: tenant-acme-use }
