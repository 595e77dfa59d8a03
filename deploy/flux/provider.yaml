# Signs each request with the "token" key of a Secret in the same namespace. The token must be one of the
# MINTONCE_FLUX_KEYS of the mint service.
apiVersion: notification.toolkit.fluxcd.io/v1beta3
kind: Provider
metadata:
  name: mintonce
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: flux
spec:
  type: generic-hmac
  # The Knative Service. Behind an APIService, use https://mintonce-apiserver.mintonce.svc/hooks/flux with a
  # certSecretRef to a Secret that contains only the ca.crt of the installation. If it also contained a key, Flux would
  # use it as a client certificate.
  address: http://mintonce.mintonce.svc.cluster.local/hooks/flux
  secretRef:
    name: mintonce-flux
  # Enough for a cold start and one call.
  timeout: 30s
