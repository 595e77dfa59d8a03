# What every installation has: the namespace, the ServiceAccount and admission policy of the mint service, and the user
# roles. deploy/standalone/permissions and deploy/base each add a set of permissions for the mint service.
#
# Do not set `namespace:` in an overlay: admission-policy.yaml refers to the ServiceAccount in an expression, and
# ../request-header-reader belongs in kube-system. To install in another namespace, change the name in the files.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - service-account.yaml
  - admission-policy.yaml
  - ../rbac
