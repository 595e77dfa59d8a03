# Runs the mint service on a platform, where the pods issue their own certificates. For cert-manager, use deploy/apiserver.
# Install it in stages, as described in docs/platform/installing-on-a-platform.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - common
components:
  - certificates
