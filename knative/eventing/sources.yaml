# An event only identifies a HelmRelease, which the mint service then reads itself. Do not change the mode: in Resource
# mode, events would carry application values (and, with trust-anchor-secrets, Secret data) through brokers and
# dead-letter sinks.
apiVersion: sources.knative.dev/v1
kind: ApiServerSource
metadata:
  # Knative derives the source's identity from this name: see senders.patch.yaml.
  name: mintonce-releases
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
spec:
  # A reference: kind, namespace and name.
  mode: Reference
  serviceAccountName: mintonce-events
  # All namespaces. Without this field, the source watches only its own namespace.
  namespaceSelector: {}
  resources:
    - apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      # Applications only. The mint service does not manage other releases.
      selector:
        matchLabels:
          apps.cozystack.io/application.group: apps.cozystack.io
        matchExpressions:
          - key: apps.cozystack.io/application.kind
            operator: Exists
  sink:
    ref:
      apiVersion: serving.knative.dev/v1
      kind: Service
      name: mintonce
      namespace: mintonce
    uri: /events
    # With the feature authentication-oidc, the source sends a token for this audience. Without it, the source gets 401
    # unless you put a key in ceOverrides.extensions.mintoncekey. Knative accepts that only as plain text.
    audience: mintonce-events
---
# Catches missed events: a source stops retrying within seconds and reports an existing object only when it changes.
apiVersion: sources.knative.dev/v1
kind: PingSource
metadata:
  name: mintonce-tick
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: eventing
spec:
  schedule: "*/5 * * * *"
  sink:
    ref:
      apiVersion: serving.knative.dev/v1
      kind: Service
      name: mintonce
      namespace: mintonce
    uri: /tick
    audience: mintonce-events
