# Adds what a platform needs to the standalone service: its permissions, the admission webhooks, the sweep and the
# password warning. deploy/platform and deploy/apiserver each add a serving certificate.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - ../../standalone/service
  - ../../password-warning
  - ../sweep
  - ../webhooks
  - admission-service.yaml
patches:
  - target: {kind: Deployment, name: mintonce-apiserver}
    path: deployment.patch.yaml
  - target: {kind: NetworkPolicy, name: mintonce-apiserver}
    path: network-policy.patch.yaml
