# Removes the cluster-wide permissions of the mint service. Bind the ClusterRoles mintonce:accounts and mintonce:engines
# in each namespace that it should serve. See docs/installation/installing.md.
# A component for deploy/standalone and knative/standalone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRoleBinding, name: "mintonce:accounts|mintonce:engines"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
