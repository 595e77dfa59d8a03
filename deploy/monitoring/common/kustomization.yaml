# Scraping and alerts for the controllers, and the dashboard. Shared by deploy/monitoring and knative/monitoring.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mintonce
labels:
  - pairs:
      app.kubernetes.io/name: mintonce
resources:
  - scraping.yaml
  - alerts.yaml
configMapGenerator:
  - name: mintonce-dashboard
    files: [mintonce.json]
    options:
      disableNameSuffixHash: true
      labels:
        grafana_dashboard: "1"
