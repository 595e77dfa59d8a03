# Installs the mint service on Knative Serving, the Login controller and the AccountSet operator:
#   kubectl apply -k knative/complete
# Only the mint service scales to zero. See docs/databases/accountsets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../standalone
  - ../logins
  - ../../deploy/operator
