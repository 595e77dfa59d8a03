# An APIService owns an entire group and version. This one uses a separate group because Cozystack already owns
# core.cozystack.io/v1alpha1.
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1alpha1.credentials.cozystack.io
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
    # On first installation, apply this after the pods are ready. See docs/platform/installing-on-a-platform.md.
    credentials.cozystack.io/stage: apiservice
spec:
  group: credentials.cozystack.io
  version: v1alpha1
  # The discovery order, which matches the APIServices of Cozystack.
  groupPriorityMinimum: 1000
  versionPriority: 15
  service:
    namespace: mintonce
    name: mintonce-apiserver
    port: 443
