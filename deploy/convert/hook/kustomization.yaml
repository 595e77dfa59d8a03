# The first stage of a conversion, to be run before any chart changes. Use kubectl apply -k with an overlay that sets
# the image. If a chart includes these files, the hook runs before each upgrade: Helm 3 and Flux recreate the resources
# annotated with helm.sh/hook: pre-upgrade every time, in order of weight. See docs/platform/converting-applications.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../common
  - rbac.yaml
  - admission-policy.yaml
  - job.yaml
components:
  - ../../image
