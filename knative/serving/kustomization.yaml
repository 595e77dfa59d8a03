# Resources shared by knative/ and knative/standalone. Kustomize does not allow a directory to use its parent as a base.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/base
  - service.yaml
  - expiry.yaml
components:
  - ../../deploy/image
patches:
  # Declares that expiry.yaml is running. Without this setting, the mint service rejects requests with a TTL.
  - target: {group: serving.knative.dev, kind: Service, name: mintonce}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: MINTONCE_EXPIRY, value: tick}}
