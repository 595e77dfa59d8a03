# What knative/ and knative/standalone share. Kustomize does not let a folder build on its parent.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/base
  - service.yaml
  - expiry.yaml
components:
  - ../../deploy/image
patches:
  # Promises that expiry.yaml runs. Without it, the function refuses deadlines.
  - target: {group: serving.knative.dev, kind: Service, name: mintonce}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: MINTONCE_EXPIRY, value: tick}}
