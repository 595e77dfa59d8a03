# Not called "mintonce": that is the name of the Knative Service, which may be installed beside this one.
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
# The admission webhooks for HelmReleases.
apiVersion: v1
kind: Service
metadata:
  name: mintonce-admission
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  selector:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
  ports:
    - name: admission
      port: 443
      targetPort: admission
      appProtocol: https
---
# Separate, so that the Services for kube-apiserver have one port each. Headless, so that a scraper finds every pod.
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
