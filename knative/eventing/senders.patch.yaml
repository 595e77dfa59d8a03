# Whom the function lets send events and ticks: the identities that Knative gives to these two sources, by the name
# "<source>-oidc-<group>-<kind>" (knative.dev/eventing, pkg/auth/serviceaccount.go). A source shows its own in
# status.auth.serviceAccountName. Without the feature authentication-oidc there is nobody of that name.
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: MINTONCE_EVENTS_AUDIENCE
    value: mintonce-events
- op: add
  path: /spec/template/spec/containers/0/env/-
  value:
    name: MINTONCE_EVENTS_SENDERS
    value: >-
      system:serviceaccount:mintonce:mintonce-releases-oidc-sources.knative.dev-apiserversource,
      system:serviceaccount:mintonce:mintonce-tick-oidc-sources.knative.dev-pingsource
