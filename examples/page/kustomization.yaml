# Runs mintonce with the web UI enabled, behind oauth2-proxy. See examples/page/README.md for what to change before you apply it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/standalone
  - proxy.yaml
patches:
  - path: function.patch.yaml
