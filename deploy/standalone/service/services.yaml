# The name "mintonce" is taken by the Knative Service, which can be installed alongside this one.
apiVersion: v1
kind: Service
metadata:
  name: mintonce-apiserver
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  selector:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
  ports:
    - name: https
      port: 443
      targetPort: https
      appProtocol: https
---
# A separate Service, so that those used by kube-apiserver have one port each. It is headless so that scrapers discover
# every pod.
apiVersion: v1
kind: Service
metadata:
  name: mintonce-apiserver-metrics
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
  ports:
    - name: metrics
      port: 9090
      targetPort: metrics
      appProtocol: http
