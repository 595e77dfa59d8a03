# Installs the mint service without Cozystack, Flux or cert-manager: kubectl apply -k deploy/standalone
# This is deploy/apiserver without the webhooks, the password warning and the sweep. See docs/installation/installing.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../apiserver
components:
  - ../self-signed
  - rights
patches:
  - path: deployment.patch.yaml
  # The target selects what is deleted. Kustomize requires a kind and a name in the patch, and ignores them.
  - target: {kind: (Validating|Mutating)WebhookConfiguration}
    patch: &delete |
      {$patch: delete, kind: Any, metadata: {name: any}}
  - target: {name: "mintonce-admission|mintonce-sweep|mintonce:webhook-ca|mintonce-password-warning"}
    patch: *delete
  - target: {kind: NetworkPolicy, name: mintonce-apiserver}
    patch: |
      - {op: test, path: /spec/ingress/1/ports/0/port, value: admission}
      - {op: remove, path: /spec/ingress/1}
