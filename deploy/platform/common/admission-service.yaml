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
