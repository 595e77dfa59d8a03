# The webhook configurations. Shared by ../common and deploy/webhooks-by-url.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - webhooks.yaml
