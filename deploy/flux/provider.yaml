# Signs each call with the key "token" of a Secret beside it, which is one of the function's MINTONCE_FLUX_KEYS.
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
  # The Knative Service. Behind an APIService, use https://mintonce-apiserver.mintonce.svc/hooks/flux with a certSecretRef
  # to a Secret that holds only the installation's ca.crt. Given a key too, Flux would present it as a client.
  address: http://mintonce.mintonce.svc.cluster.local/hooks/flux
  secretRef:
    name: mintonce-flux
  # Enough for a cold start and one call.
  timeout: 30s
