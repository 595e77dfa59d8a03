# The namespaces that mintonce serves, which must exist before it is installed.
# They are not part of the overlay, because "kubectl delete -k" would then delete the database with them.
apiVersion: v1
kind: Namespace
metadata:
  name: db
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
