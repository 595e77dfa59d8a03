# docs/installation/restricting-namespaces.md
resources: [deploy/complete]
components:
  - deploy/standalone/chosen-namespaces
  - deploy/logins/chosen-namespaces
  - deploy/operator/chosen-namespaces
images: [{ name: ghcr.io/mintonce/mintonce, newName: registry.example.org/mintonce, newTag: ours }]
patches:
  - target: { kind: Deployment, name: mintonce-logins }
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --namespace=shop}
  - target: { kind: Deployment, name: mintonce-operator }
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --namespace=db}
