# standalone, cozystack, knative, platform, platform-cert-manager or platform-knative. See docs/platform/install-variants.md.
variant: standalone

# A full reference, with a tag or a digest. Empty means the image of this release.
image: ""
imagePullSecrets: []

# Settings for the function and the sweep, such as MINTONCE_LOG_LEVEL: debug.
# The helper gets only the log level, and the API group and audience that it needs to call the function.
# The operator gets only the log level.
env: {}

# Merged into the requests and limits of the function.
resources: {}

# Of the function. Knative scales by itself, and ignores this.
replicas: 2

# The port on which the function's pods serve the API. With 10250, the webhooks move from 9443 to 443.
# Knative ignores this and hostNetwork. docs/install.md#distributions says which clusters need them.
port: 8443
# Needs a node for each replica, and a namespace that allows privileged pods. No NetworkPolicy applies on the
# node's network, so metrics are off unless you set env.MINTONCE_METRICS_PORT.
hostNetwork: false

# On Knative, these need its feature flags.
nodeSelector: {}
tolerations: []
priorityClassName: ""

rbac:
  # Read what the operators report, for the condition Applied. This includes `get` on every ConfigMap.
  engines: true
  # Serve every namespace. If false, bind the roles in each namespace (docs/install.md). Not for the platform variants.
  allNamespaces: true
  # If false, a ClusterRole replaces the Role in kube-system, which GKE Autopilot refuses.
  kubeSystem: true

# Turn this off to bring your own policies, for example if your API server listens on a port other than 443, 6443, 8443 or 16443.
networkPolicy: true

# For the variants platform and platform-cert-manager.
webhooks:
  # While no pod answers, Ignore lets new applications and values pass unchecked, and Fail refuses them.
  failurePolicy: Ignore
  # How long each webhook waits for a pod that hangs.
  timeoutSeconds: 10
  # The kinds of application to cover. Empty means Postgres, MariaDB, ClickHouse and Redis.
  kinds: []

# The helper that delivers passwords to applications. See docs/logins.md.
# image, imagePullSecrets, nodeSelector, tolerations, priorityClassName and networkPolicy apply to it too.
logins:
  # Turning this off, or uninstalling, keeps the CustomResourceDefinition and every Login.
  enabled: false
  # The namespaces of the applications. They must exist. Empty means all.
  namespaces: []
  # The namespaces of their accounts. They must exist. Empty means the same as `namespaces`.
  accountNamespaces: []
  # Merged into the requests and limits of the helper.
  resources: {}

# The operator that keeps users in PostgreSQL, MySQL and MariaDB servers. See docs/account-sets.md.
# It shares the same values as the helper.
operator:
  # Turning this off, or uninstalling, keeps the CustomResourceDefinition and every AccountSet.
  enabled: false
  # The namespaces of the AccountSets. They must exist. Empty means all.
  namespaces: []
  # Merged into the requests and limits of the operator.
  resources: {}
  # Each entry creates a CronJob that rotates the admin password of one AccountSet. See docs/admin-password.md.
  # It needs namespace, accountSet and adminSecret, and can have caSecret, schedule and allowSuperuser.
  rotateAdmin: []

# Serves the page at /ui/. It needs a login proxy in front, and that proxy's issuer in env. See docs/page.md.
ui:
  enabled: false

monitoring:
  # The first two need the Prometheus Operator. The dashboard is a ConfigMap for Grafana's sidecar.
  serviceMonitor: false
  alerts: false
  dashboard: false
  # For the ServiceMonitor and the PrometheusRule, so that your Prometheus selects them.
  labels: {}
  # The NetworkPolicies let only these namespaces read the metrics.
  namespaces: [monitoring, cozy-monitoring]
