# Installs the mint service on Knative Serving, without Cozystack or Flux: kubectl apply -k knative/standalone
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../serving
components:
  - ../../deploy/standalone/rights
patches:
  # Only needed behind an APIService.
  - target: {name: "mintonce:request-header-reader"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
