# Scraping, alerts and a dashboard for mintonce on Knative: kubectl apply -k knative/monitoring
# Requires the Prometheus operator. Use an overlay to add the labels that your Prometheus selects. See docs/operations/troubleshooting.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  # The mint service scales to zero, so only the controllers are scraped.
  - ../../deploy/monitoring/common
patches:
  - target: {kind: PrometheusRule, name: mintonce}
    path: alerts.patch.yaml
