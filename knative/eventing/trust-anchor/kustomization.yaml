# The source of knative/eventing watches TenantProjections too, so that a CA is published as soon as a chart declares it.
# List it in an overlay, after the component that it changes:
#   resources: [../../knative]
#   components: [../../knative/eventing, ../../deploy/trust-anchor, ../../knative/eventing/trust-anchor]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
patches:
  - path: projections.patch.yaml
    target:
      group: sources.knative.dev
      kind: ApiServerSource
      name: mintonce-releases
