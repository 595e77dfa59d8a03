apiVersion: v1
kind: Namespace
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
