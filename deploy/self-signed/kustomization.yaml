# Replaces cert-manager in deploy/apiserver: the pods issue and renew their own certificates.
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
  - target: {group: cert-manager.io, labelSelector: app.kubernetes.io/name=mintonce}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
  - target: {annotationSelector: cert-manager.io/inject-ca-from, labelSelector: app.kubernetes.io/name=mintonce}
    patch: |
      - {op: remove, path: /metadata/annotations/cert-manager.io~1inject-ca-from}
