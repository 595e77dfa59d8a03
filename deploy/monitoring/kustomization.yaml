# Scraping, alerts and a dashboard for mintonce behind the APIService: kubectl apply -k deploy/monitoring
# On Knative, use knative/monitoring instead.
# Requires the Prometheus operator. Use an overlay to add the labels that your Prometheus selects. See docs/operations/troubleshooting.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - common
  - service-monitor.yaml
patches:
  - target: {kind: PrometheusRule, name: mintonce}
    path: alerts.patch.yaml
