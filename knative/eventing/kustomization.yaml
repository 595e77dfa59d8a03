# Makes Knative Eventing call the mint service whenever an application changes, and also every five minutes.
# Include it in an overlay:
#   resources: [../../knative]
#   components: [../../knative/eventing]
# See docs/mint-service/gitops-and-webhooks.md for details, including what to do if the authentication-oidc feature is disabled.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service-account.yaml
  - sources.yaml
patches:
  - path: senders.patch.yaml
    target:
      group: serving.knative.dev
      kind: Service
      name: mintonce
