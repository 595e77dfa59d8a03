apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mintonce-apiserver
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: apiserver
  endpoints:
    - port: metrics
