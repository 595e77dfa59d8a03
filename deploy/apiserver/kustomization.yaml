# Runs the mint service on a platform, with certificates from cert-manager.
# Install it in stages, as described in docs/platform/installing-on-a-platform.md.
# To upgrade: kubectl apply -k deploy/apiserver/
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../platform/common
  - certificates.yaml
patches:
  - path: deployment.patch.yaml
  # cert-manager's cainjector fills in every caBundle from the Secret of this Certificate.
  - target: {kind: APIService|(Validating|Mutating)WebhookConfiguration}
    patch: |
      - {op: add, path: /metadata/annotations, value: {cert-manager.io/inject-ca-from: mintonce/mintonce-apiserver}}
