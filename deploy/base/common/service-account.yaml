apiVersion: v1
kind: ServiceAccount
metadata:
  name: mintonce
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
