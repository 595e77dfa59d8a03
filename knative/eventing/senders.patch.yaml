# The senders of events and ticks. With the feature authentication-oidc, Knative gives each source a ServiceAccount named
# "<source>-oidc-<group>-<kind>" (knative.dev/eventing, pkg/auth/serviceaccount.go). A source shows that name in
# status.auth.serviceAccountName.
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
