# mintonce, the helper for Logins and the operator for AccountSets: kubectl apply -k deploy/complete
# All three run the same image, so one `images` line in an overlay covers them. See docs/account-sets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../standalone
  - ../logins
  - ../operator
