# Installs the Login controller for use with the mint service on Knative: kubectl apply -k knative/logins
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/logins
patches:
  - path: deployment.patch.yaml
