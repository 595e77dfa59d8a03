# The mint service behind the aggregation layer. It is the base of deploy/standalone, deploy/platform and
# deploy/apiserver, each of which adds permissions and a serving certificate.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - services.yaml
  - network-policy.yaml
  - disruption-budget.yaml
  - api-service.yaml
components:
  - ../../image
