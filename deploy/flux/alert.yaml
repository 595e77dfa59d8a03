# An Alert must list each namespace, because Flux does not support a wildcard here. With --no-cross-namespace-refs,
# notification-controller drops events from other namespaces. In that case, rely on the periodic tick.
apiVersion: notification.toolkit.fluxcd.io/v1beta3
kind: Alert
metadata:
  name: mintonce
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: flux
spec:
  providerRef:
    name: mintonce
  # A successful release is reported as info.
  eventSeverity: info
  eventSources:
    - kind: HelmRelease
      name: "*"
      namespace: tenant-root
      matchLabels:
        apps.cozystack.io/application.group: apps.cozystack.io
