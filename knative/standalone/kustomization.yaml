# Installs the mint service on Knative Serving, without Cozystack or Flux: kubectl apply -k knative/standalone
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/standalone/permissions
  - ../serving
