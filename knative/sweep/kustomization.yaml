# The sweep CronJob of a platform. It calls the Kubernetes API directly, which lets the mint service stay scaled to zero.
# Include it in the overlay that sets your image:
#   resources: [../../knative, ../../knative/sweep]
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/platform/sweep
