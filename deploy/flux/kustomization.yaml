# Configures the Flux notification-controller to report changes to HelmReleases (docs/mint-service/gitops-and-webhooks.md).
# Apply it from an overlay that lists your tenant namespaces. This is optional: the periodic tick picks up the same
# changes a few minutes later.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - provider.yaml
  - alert.yaml
