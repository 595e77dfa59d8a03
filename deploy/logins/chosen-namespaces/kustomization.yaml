# Removes the cluster-wide permissions of the Login controller. Bind its roles in each namespace, and list the
# application namespaces with --namespace. See docs/installation/installing.md.
# A component for deploy/logins and knative/logins.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRoleBinding, name: "mintonce:logins:.*"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
