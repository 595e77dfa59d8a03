# Leaves out the function's right to the Secrets of all namespaces. Bind the ClusterRole mintonce:accounts in each
# namespace that it should serve: docs/install.md. A component for deploy/standalone and knative/standalone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRoleBinding, name: "mintonce:accounts"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
