# Resources shared by both stages of a conversion: the definitions of the kinds to convert, and the policy for writing
# the conversion record. ../hook and ../job build on this base. Both require the namespace from deploy/base and an
# overlay that sets the image. See docs/platform/converting-applications.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - definitions.yaml
  - record-policy.yaml
