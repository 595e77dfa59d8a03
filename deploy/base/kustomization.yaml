# The namespace, the ServiceAccount and the permissions for a platform, without any pods. Apply it yourself only for a
# worker. deploy/platform, deploy/apiserver and knative/ build on it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - common
  - request-header-reader
  - rbac/platform.yaml
