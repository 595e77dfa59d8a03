# Removes the mintonce:engines role, which can get any ConfigMap. Without it, the Applied condition is Unknown.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {name: "mintonce:engines"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
