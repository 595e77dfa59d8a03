# Kubernetes populates the token. It never expires and can mint passwords for only one account.
apiVersion: v1
kind: Secret
metadata:
  name: orders-minter
  namespace: default
  labels:
    external-secrets.io/type: webhook
  annotations:
    kubernetes.io/service-account.name: orders-minter
type: kubernetes.io/service-account-token
