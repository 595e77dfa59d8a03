# Installs the mint service on Knative Serving: kubectl apply -k knative/
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# service.yaml in this directory is a symbolic link for overlays that refer to that file.
resources:
  - serving
