# The image for all installation variants. To use your own, add this line to an overlay:
#   images: [{name: ghcr.io/mintonce/mintonce, newName: registry.example.org/mintonce, newTag: 0.13.0}]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
images:
  - name: ghcr.io/mintonce/mintonce
    newTag: 0.13.0
