# Installs the mint service without Cozystack, Flux or cert-manager: kubectl apply -k deploy/standalone
# See docs/installation/installing.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - permissions
  - ../base/request-header-reader
  - service
components:
  - certificates
