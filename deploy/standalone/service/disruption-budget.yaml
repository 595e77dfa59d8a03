apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mintonce-apiserver
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  maxUnavailable: 1
  # An unhealthy pod does not block draining its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: apiserver
