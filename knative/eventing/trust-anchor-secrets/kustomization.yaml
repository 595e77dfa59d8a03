# Makes the source of knative/eventing watch Secrets too, so that a new CA is published within a second instead of at the
# next tick. In return, the ServiceAccount mintonce-events can read every Secret. Leave it out unless you need it.
#
# List it in an overlay, after the component that it changes:
#   components: [../../knative/eventing, ..., ../../knative/eventing/trust-anchor-secrets]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
patches:
  - path: secrets.patch.yaml
    target:
      group: sources.knative.dev
      kind: ApiServerSource
      name: mintonce-releases
