# Extends the certificates that the pods issue themselves to the admission webhooks.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
components:
  - ../../standalone/certificates
patches:
  - target: {kind: Deployment, name: mintonce-apiserver}
    path: deployment.patch.yaml
