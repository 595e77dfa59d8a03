# Leaves out the helper's rights in all namespaces. Bind its roles in each namespace, and name the applications'
# namespaces with --namespace: docs/install.md#chosen-namespaces-only.
# A component for deploy/logins and knative/logins.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRoleBinding, name: "mintonce:logins:.*"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
