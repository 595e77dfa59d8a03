# Installs mintonce for two namespaces only: db has the AccountSets, and shop has the Logins. Both must exist.
# Apply this overlay instead of deploy/complete, which serves all namespaces. See docs/installation/installing.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../deploy/complete
  - role-bindings.yaml
components:
  - ../../../deploy/standalone/chosen-namespaces
  - ../../../deploy/logins/chosen-namespaces
  - ../../../deploy/operator/chosen-namespaces
patches:
  # Repeat the line for each namespace that has AccountSets.
  - target: { kind: Deployment, name: mintonce-operator }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: --namespace=db }
  # Repeat the line for each namespace that has Logins.
  - target: { kind: Deployment, name: mintonce-logins }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: --namespace=shop }
