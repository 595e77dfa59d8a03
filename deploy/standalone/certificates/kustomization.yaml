# Lets the pods issue and renew their own certificates, and write the CA into the APIService.
# See docs/operations/security-and-permissions.md#certificates.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - secret.yaml
  - rbac.yaml
  - admission-policy.yaml
patches:
  - target: {kind: Deployment, name: mintonce-apiserver}
    path: deployment.patch.yaml
