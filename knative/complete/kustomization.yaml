# mintonce on Knative Serving, the helper for Logins and the operator for AccountSets: kubectl apply -k knative/complete
# Only mintonce scales to zero. See docs/account-sets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../standalone
  - ../logins
  - ../../deploy/operator
