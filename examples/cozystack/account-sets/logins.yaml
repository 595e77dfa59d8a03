# Apply these in the tenant cluster, alongside the applications. See docs/platform/cozystack.md.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: { name: orders, namespace: shop }
spec:
  credentials: { namespace: tenant-acme, names: [orders.web-a, orders.web-b] }
  secret: { caFile: /etc/database/ca.crt }
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: { name: cart, namespace: shop }
spec:
  credentials: { namespace: tenant-acme, names: [cart.web-a, cart.web-b] }
  secret: { caFile: /etc/database/ca.crt }
