# Replaces cert-manager in an overlay of deploy/apiserver: the pods issue and renew their own certificates. The result is
# the same as deploy/platform. See docs/operations/security-and-permissions.md#certificates.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../platform/certificates
patches:
  - target: {kind: Deployment, name: mintonce-apiserver}
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: any}
      spec: {template: {spec: {volumes: [{name: tls, secret: null}]}}}
  # The target selects what is deleted. Kustomize requires a kind and a name in the patch, and ignores them.
  - target: {group: cert-manager.io, labelSelector: app.kubernetes.io/name=mintonce}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
  - target: {annotationSelector: cert-manager.io/inject-ca-from, labelSelector: app.kubernetes.io/name=mintonce}
    patch: |
      - {op: remove, path: /metadata/annotations/cert-manager.io~1inject-ca-from}
