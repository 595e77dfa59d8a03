# If the Login controller is not installed, this Service has no endpoints and nothing is scraped.
apiVersion: v1
kind: Service
metadata:
  name: mintonce-logins-metrics
  labels: &logins
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  clusterIP: None
  selector: *logins
  ports:
    - name: metrics
      port: 9090
      targetPort: metrics
      appProtocol: http
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mintonce-logins
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: logins
  endpoints:
    - port: metrics
      # Keeps the namespace of the Login in the `namespace` label, which Prometheus would otherwise set to that of the
      # pod.
      honorLabels: true
---
# If the AccountSet operator is not installed, this Service has no endpoints and nothing is scraped.
apiVersion: v1
kind: Service
metadata:
  name: mintonce-operator-metrics
  labels: &operator
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  clusterIP: None
  selector: *operator
  ports:
    - name: metrics
      port: 9090
      targetPort: metrics
      appProtocol: http
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mintonce-operator
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: operator
  endpoints:
    - port: metrics
      # Keeps the namespace of the AccountSet in the `namespace` label, which Prometheus would otherwise set to that of
      # the pod.
      honorLabels: true
