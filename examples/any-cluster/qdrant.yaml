# See examples/any-cluster/README.md#qdrant. The API key is the password; Qdrant does not accept hashes.
# The pod does not start until a password is minted.
# Qdrant reads the key only at startup and must be restarted after minting or revoking. Stakater Reloader does this.
# Without it, the old key works until you run: kubectl rollout restart statefulset/vectors-qdrant
# Give a Login enough settleSeconds to restart every pod, such as 120 for a single pod.
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: vectors.api.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext
stringData:
  username: api # Qdrant has no usernames
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: vectors
spec:
  interval: 5m
  chart:
    spec:
      chart: qdrant
      version: 1.19.0
      sourceRef: { kind: HelmRepository, name: qdrant } # create this for Qdrant's charts
  install: { disableWait: true } # the pod waits for the first mint
  values:
    config:
      cluster: { enabled: false } # in cluster mode, port 6335 needs no key
    podAnnotations:
      secret.reloader.stakater.com/reload: vectors.api.account
    # Do not use apiKey.valueFrom: it copies the key into the Helm history and allows unauthenticated access until a
    # password is minted.
    env:
      - name: QDRANT__SERVICE__API_KEY
        valueFrom:
          secretKeyRef: { name: vectors.api.account, key: password }
