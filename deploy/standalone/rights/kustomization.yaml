# Reduces the permissions of the mint service to what self-declared Secrets need, and aggregates the user roles into the
# built-in Kubernetes roles. Shared by deploy/standalone and knative/standalone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - accounts.yaml
patches:
  - path: mint-service.patch.yaml
  - target: {kind: ClusterRole, name: "mintonce:view"}
    patch: |
      - {op: add, path: /metadata/labels/rbac.authorization.k8s.io~1aggregate-to-view, value: "true"}
  - target: {kind: ClusterRole, name: "mintonce:mint"}
    patch: |
      - {op: add, path: /metadata/labels/rbac.authorization.k8s.io~1aggregate-to-admin, value: "true"}
  - target: {kind: ClusterRole, name: "mintonce:sync"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
