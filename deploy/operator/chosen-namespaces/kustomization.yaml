# Removes the cluster-wide permissions of the operator, except for getting Logins and namespaces. Bind the
# ClusterRole mintonce:operator in each namespace that has AccountSets, and list those namespaces with --namespace. See
# docs/installation/installing.md.
# In each namespace that has teams, also bind the ClusterRole mintonce:people to the ServiceAccount mintonce.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRoleBinding, name: "mintonce:operator|mintonce:people"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
