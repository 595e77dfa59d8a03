# The namespace, the ServiceAccount and the permissions that self-declared Secrets need, without any pods.
# Shared by deploy/standalone and knative/standalone.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base/common
  - mint-service.yaml
  - accounts.yaml
patches:
  # Aggregates the user roles into the built-in Kubernetes roles.
  - target: {kind: ClusterRole, name: "mintonce:view"}
    patch: |
      - {op: add, path: /metadata/labels/rbac.authorization.k8s.io~1aggregate-to-view, value: "true"}
  - target: {kind: ClusterRole, name: "mintonce:mint"}
    patch: |
      - {op: add, path: /metadata/labels/rbac.authorization.k8s.io~1aggregate-to-admin, value: "true"}
