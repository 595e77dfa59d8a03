# For clusters that do not allow a Role in kube-system, such as GKE Autopilot. The ClusterRole is still limited to one
# ConfigMap.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Role, name: "mintonce:request-header-reader"}
    patch: |
      - {op: replace, path: /kind, value: ClusterRole}
      - {op: remove, path: /metadata/namespace}
  - target: {kind: RoleBinding, name: "mintonce:request-header-reader"}
    patch: |
      - {op: replace, path: /kind, value: ClusterRoleBinding}
      - {op: replace, path: /roleRef/kind, value: ClusterRole}
      - {op: remove, path: /metadata/namespace}
