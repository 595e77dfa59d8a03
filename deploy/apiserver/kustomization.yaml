# Runs the mint service behind the aggregation layer. Requires cert-manager.
# Install it in stages, as described in docs/platform/installing-on-a-platform.md.
# To upgrade: kubectl apply -k deploy/apiserver/
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - ../password-warning
  - certificates.yaml
  - deployment.yaml
  - services.yaml
  - network-policy.yaml
  - disruption-budget.yaml
  - sweep.yaml
  - api-service.yaml
  - webhooks.yaml
components:
  - ../image
