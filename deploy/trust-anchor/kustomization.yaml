# Makes the mint service publish the CA certificates of database engines, without their keys. See
# docs/platform/publishing-ca-certificates.md. Use this component in an overlay on knative/ or deploy/apiserver/:
#   resources: [../../knative]
#   components: [../../deploy/trust-anchor]
# It enables publishing in the Knative Service, the Deployment and the sweep, whichever are present.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
patches:
  - path: on.patch.yaml
    target:
      group: serving.knative.dev
      kind: Service
      name: mintonce
  - path: on.patch.yaml
    target:
      group: apps
      kind: Deployment
      name: mintonce-apiserver
  - path: on-sweep.patch.yaml
    target:
      group: batch
      kind: CronJob
      name: mintonce-sweep
