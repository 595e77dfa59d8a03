# Resources shared by every installation: the namespace, the ServiceAccount and permissions of the mint service, and the
# user roles. knative/ and deploy/apiserver/ build on this base and can be installed side by side.
#
# Do not set `namespace:` in an overlay: one Role belongs in kube-system, and admission-policy.yaml refers to the
# ServiceAccount in an expression. To install in another namespace, change the name in the files.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - service-account.yaml
  - rbac/mint-service.yaml
  - rbac/engines.yaml
  - rbac/users.yaml
  - admission-policy.yaml
