# Not run: written from the source of Qdrant's chart 1.19.0. The API key is the password; Qdrant takes no hash.
# The pod does not start before the first mint. It reads the key only at its start, so a mint or revoke needs a restart.
# Stakater's Reloader does that. Without it, the old key works until you run: kubectl rollout restart statefulset/vectors-qdrant
# Give a Login enough settleSeconds to restart every pod, such as 120 for one.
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
    # Not apiKey.valueFrom: that copies the key into Helm's history, and lets everybody in before the first mint.
    env:
      - name: QDRANT__SERVICE__API_KEY
        valueFrom:
          secretKeyRef: { name: vectors.api.account, key: password }
