# Generated from knative/monitoring by "npm run chart". Do not edit.
apiVersion: v1
data:
  mintonce.json: |
    {
      "uid": "mintonce",
      "title": "mintonce",
      "schemaVersion": 39,
      "time": { "from": "now-6h", "to": "now" },
      "refresh": "1m",
      "templating": {
        "list": [{ "name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus" }]
      },
      "panels": [
        {
          "id": 1,
          "title": "Pods by version",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 0, "y": 0, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            { "refId": "A", "expr": "count by (version) (mintonce_build_info)", "legendFormat": "{{version}}" }
          ]
        },
        {
          "id": 2,
          "title": "Mints by status",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 8, "y": 0, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "reqps" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (code) (rate(mintonce_requests_total{verb=\"mint\"}[$__rate_interval]))",
              "legendFormat": "{{code}}"
            },
            {
              "refId": "B",
              "expr": "sum(rate(mintonce_failed_mints_total[$__rate_interval]))",
              "legendFormat": "all 5xx"
            }
          ]
        },
        {
          "id": 3,
          "title": "Requests",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 16, "y": 0, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "reqps" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (verb) (rate(mintonce_requests_total[$__rate_interval]))",
              "legendFormat": "{{verb}}"
            }
          ]
        },
        {
          "id": 4,
          "title": "Time to answer, 90th percentile",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 0, "y": 8, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "s" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "histogram_quantile(0.9, sum by (le, verb) (rate(mintonce_request_duration_seconds_bucket[$__rate_interval])))",
              "legendFormat": "{{verb}}"
            }
          ]
        },
        {
          "id": 5,
          "title": "Time until applied, 90th percentile",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 8, "y": 8, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "s" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "histogram_quantile(0.9, sum by (le, engine) (rate(mintonce_apply_duration_seconds_bucket[$__rate_interval])))",
              "legendFormat": "{{engine}}"
            }
          ]
        },
        {
          "id": 6,
          "title": "Open waits and watches",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 16, "y": 8, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            { "refId": "A", "expr": "sum(mintonce_open_waits)", "legendFormat": "waits" },
            { "refId": "B", "expr": "sum(mintonce_open_watches)", "legendFormat": "watches" }
          ]
        },
        {
          "id": 7,
          "title": "Calls to the Kubernetes API",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 0, "y": 16, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "reqps" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (outcome) (rate(mintonce_kube_call_duration_seconds_count[$__rate_interval]))",
              "legendFormat": "{{outcome}}"
            }
          ]
        },
        {
          "id": 8,
          "title": "Time of those calls, 90th percentile",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 8, "y": 16, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "s" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "histogram_quantile(0.9, sum by (le, call) (rate(mintonce_kube_call_duration_seconds_bucket[$__rate_interval])))",
              "legendFormat": "{{call}}"
            }
          ]
        },
        {
          "id": 9,
          "title": "Memory",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 16, "y": 16, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "bytes" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "process_resident_memory_bytes and on (job, instance) mintonce_build_info",
              "legendFormat": "{{pod}}"
            }
          ]
        },
        {
          "id": 10,
          "title": "Overdue passwords",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 0, "y": 24, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [{ "refId": "A", "expr": "max(mintonce_overdue_passwords)", "legendFormat": "overdue" }]
        },
        {
          "id": 11,
          "title": "Time since the last look for them",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 8, "y": 24, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "s" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "time() - max(mintonce_expiry_last_look_timestamp_seconds > 0)",
              "legendFormat": "since"
            }
          ]
        },
        {
          "id": 12,
          "title": "Time until a certificate ends",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 16, "y": 24, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "s" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "min by (certificate) (mintonce_certificate_end_timestamp_seconds) - time()",
              "legendFormat": "{{certificate}}"
            }
          ]
        },
        {
          "id": 13,
          "title": "Stuck Logins",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 0, "y": 32, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "max by (namespace, login, reason) (mintonce_login_stuck)",
              "legendFormat": "{{namespace}}/{{login}}: {{reason}}"
            }
          ]
        },
        {
          "id": 14,
          "title": "Oldest passwords of Logins",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 8, "y": 32, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "s" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "topk(10, max by (namespace, login) (mintonce_login_password_age_seconds))",
              "legendFormat": "{{namespace}}/{{login}}"
            }
          ]
        },
        {
          "id": 15,
          "title": "Passwords delivered in the last hour",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 16, "y": 32, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (cause) (increase(mintonce_login_rotations_total[1h]))",
              "legendFormat": "{{cause}}"
            }
          ]
        },
        {
          "id": 16,
          "title": "Logins by the reason of Rotatable",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 0, "y": 40, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "count by (reason) (max by (namespace, login, reason) (mintonce_login_rotation_blocked))",
              "legendFormat": "{{reason}}"
            }
          ]
        },
        {
          "id": 17,
          "title": "Degraded Logins",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 8, "y": 40, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "sum(max by (namespace, login) (mintonce_login_degraded))",
              "legendFormat": "degraded"
            },
            {
              "refId": "B",
              "expr": "sum(max by (namespace, login) (mintonce_login_outage))",
              "legendFormat": "outage"
            }
          ]
        },
        {
          "id": 18,
          "title": "Login controllers that can watch Logins",
          "type": "timeseries",
          "datasource": { "type": "prometheus", "uid": "$datasource" },
          "gridPos": { "x": 16, "y": 40, "w": 8, "h": 8 },
          "fieldConfig": { "defaults": { "unit": "none" }, "overrides": [] },
          "targets": [
            {
              "refId": "A",
              "expr": "sum(mintonce_login_helper_ready)",
              "legendFormat": "ready"
            }
          ]
        }
      ]
    }
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/name: mintonce
    grafana_dashboard: "1"
  name: mintonce-dashboard
  namespace: mintonce
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
  name: mintonce-logins-metrics
  namespace: mintonce
spec:
  clusterIP: None
  ports:
  - appProtocol: http
    name: metrics
    port: 9090
    targetPort: metrics
  selector:
    app.kubernetes.io/component: logins
    app.kubernetes.io/name: mintonce
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
  name: mintonce-operator-metrics
  namespace: mintonce
spec:
  clusterIP: None
  ports:
  - appProtocol: http
    name: metrics
    port: 9090
    targetPort: metrics
  selector:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: mintonce
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce
  namespace: mintonce
spec:
  groups:
  - name: mintonce
    rules:
    - alert: MintonceExpiryJobFailing
      annotations:
        description: Passwords may keep working after their expiry time. Run `mintonce
          doctor` and check the log of the last Job of mintonce-expiry. See docs/operations/troubleshooting.md.
        summary: The CronJob that revokes expired passwords is failing or not running.
      expr: |-
        max(kube_cronjob_info{namespace="mintonce",cronjob="mintonce-expiry"})
        unless time() - max(kube_cronjob_status_last_successful_time{namespace="mintonce",cronjob="mintonce-expiry"}) < 180
      for: 10m
      labels:
        namespace: mintonce
        severity: warning
  - name: mintonce-logins
    rules:
    - alert: MintonceLoginStuck
      annotations:
        description: Run `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login
          }}`, then `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: Login {{ $labels.namespace }}/{{ $labels.login }} is stuck.
      expr: max by (namespace, login) (mintonce_login_stuck)
      for: 5m
      labels:
        severity: warning
    - alert: MintonceLoginsDown
      annotations:
        description: Passwords may not be rotated, and stuck Logins go unnoticed.
          Run `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: Prometheus cannot reach the Login controller.
      expr: |-
        max(count_over_time(up{job="mintonce-logins-metrics"}[1d]))
        unless max(up{job="mintonce-logins-metrics"}) == 1
      for: 15m
      labels:
        namespace: mintonce
        severity: warning
    - alert: MintonceLoginsNotWatched
      annotations:
        description: Passwords may not be delivered or rotated. Run `mintonce doctor`
          and search the controller log for watch_failed. See docs/operations/troubleshooting.md.
        summary: The Login controller cannot list or watch Logins or their Secrets.
      expr: max(mintonce_login_helper_ready) == 0
      for: 5m
      labels:
        namespace: mintonce
        severity: warning
    - alert: MintonceLoginRotationBlocked
      annotations:
        description: The password keeps working, but the Login controller will not
          rotate it. See the Rotatable condition in `kubectl describe login -n {{
          $labels.namespace }} {{ $labels.login }}`, or run `mintonce doctor`. See
          docs/operations/troubleshooting.md.
        summary: A rotation of Login {{ $labels.namespace }}/{{ $labels.login }} would
          lock its application out.
      expr: max by (namespace, login) (mintonce_login_rotation_blocked) == 1
      for: 15m
      labels:
        severity: warning
    - alert: MintonceLoginDegraded
      annotations:
        description: For the workload and how to check it, see the Degraded condition
          in `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`,
          then run `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: A workload of Login {{ $labels.namespace }}/{{ $labels.login }} may
          be failing after a password change.
      expr: max by (namespace, login) (mintonce_login_degraded) == 1
      for: 2m
      labels:
        severity: warning
    - alert: MintonceLoginOutage
      annotations:
        description: For the workload, the cause and the fix, see the Degraded condition
          in `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`,
          then run `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: A workload of Login {{ $labels.namespace }}/{{ $labels.login }} cannot
          log in or has no ready pod after a password change.
      expr: max by (namespace, login) (mintonce_login_outage) == 1
      for: 2m
      labels:
        severity: critical
  - name: mintonce-operator
    rules:
    - alert: MintonceAccountSetNotReady
      annotations:
        description: Password changes and revocations may not reach the database.
          Run `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset
          }}`, then `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: AccountSet {{ $labels.namespace }}/{{ $labels.accountset }} is not
          ready.
      expr: max by (namespace, accountset) (mintonce_accountset_ready) == 0
      for: 10m
      labels:
        severity: warning
    - alert: MintonceOperatorDown
      annotations:
        description: Password changes and revocations do not reach the databases,
          so revoked passwords still work. Run `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: The AccountSet operator is down or cannot watch AccountSets.
      expr: |-
        max(count_over_time(up{job="mintonce-operator-metrics"}[1d]))
        unless max(mintonce_accountset_operator_ready) == 1
      for: 10m
      labels:
        namespace: mintonce
        severity: warning
    - alert: MintoncePersonNotApplied
      annotations:
        description: A revoked password may still work. See status.teams in `kubectl
          describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`,
          then run `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: A password change or revocation in team {{ $labels.namespace }}/{{
          $labels.accountset }}.{{ $labels.team }} has not reached the database.
      expr: max by (namespace, accountset, team) (mintonce_accountset_unapplied_people)
        > 0
      for: 10m
      labels:
        severity: warning
    - alert: MintonceStrayUser
      annotations:
        description: Revocation and expiry do not apply to its password. See status.strayUsers
          in `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset
          }}`, then run `mintonce doctor`. See docs/operations/backup-and-restore.md#restoring-the-database
          and docs/operations/troubleshooting.md.
        summary: A user of AccountSet {{ $labels.namespace }}/{{ $labels.accountset
          }} can log in, but has no entry.
      expr: max by (namespace, accountset) (mintonce_accountset_stray_users) > 0
      for: 10m
      labels:
        severity: warning
    - alert: MintonceRepeatedRepairs
      annotations:
        description: A revoked password may work between repairs. The likely cause
          is a second writer, such as a chart's init job. See status.repairs in `kubectl
          describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`,
          then run `mintonce doctor`. See docs/reference/database-users.md#repeated-repairs
          and docs/operations/troubleshooting.md.
        summary: Something keeps changing the users of AccountSet {{ $labels.namespace
          }}/{{ $labels.accountset }}.
      expr: max by (namespace, accountset) (mintonce_accountset_repeated_repairs)
        > 0
      labels:
        severity: warning
    - alert: MintonceRemovedAccountNotRevoked
      annotations:
        description: The operator keeps a password that a Login may be using. Find
          the account in status.users of `kubectl describe accountset -n {{ $labels.namespace
          }} {{ $labels.accountset }}`, or run `mintonce doctor`. If its application
          is gone, revoke it with `kubectl revoke`. See docs/applications/logins-and-rotation.md#deleting-a-login
          and docs/operations/troubleshooting.md.
        summary: An account was removed from AccountSet {{ $labels.namespace }}/{{
          $labels.accountset }}, but its password may still work.
      expr: max by (namespace, accountset) (mintonce_accountset_removed_accounts)
        > 0
      for: 30m
      labels:
        severity: warning
  - name: mintonce-password-age
    rules:
    - alert: MintonceLoginPasswordOld
      annotations:
        description: Its schedule may be suspended, or a rotation may be blocked or
          abandoned. Run `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login
          }}`, then `mintonce doctor`. See docs/operations/troubleshooting.md.
        summary: The password of Login {{ $labels.namespace }}/{{ $labels.login }}
          was due for rotation {{ $value | humanizeDuration }} ago.
      expr: max by (namespace, login) (mintonce_login_rotation_overdue_seconds) >
        7 * 86400
      for: 15m
      labels:
        severity: warning
    - alert: MintonceAdminPasswordOld
      annotations:
        description: Check the CronJob that runs `mintonce rotate-admin` and the logs
          of its last Job, then run `mintonce doctor`. See docs/databases/admin-user.md#monitoring
          and docs/operations/troubleshooting.md.
        summary: The admin password of AccountSet {{ $labels.namespace }}/{{ $labels.accountset
          }} was last rotated {{ $value | humanizeDuration }} ago.
      expr: max by (namespace, accountset) (mintonce_accountset_admin_password_age_seconds{source="rotation"})
        > 35 * 86400
      for: 15m
      labels:
        severity: warning
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce-logins
  namespace: mintonce
spec:
  endpoints:
  - honorLabels: true
    port: metrics
  selector:
    matchLabels:
      app.kubernetes.io/component: logins
      app.kubernetes.io/name: mintonce
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  labels:
    app.kubernetes.io/name: mintonce
  name: mintonce-operator
  namespace: mintonce
spec:
  endpoints:
  - honorLabels: true
    port: metrics
  selector:
    matchLabels:
      app.kubernetes.io/component: operator
      app.kubernetes.io/name: mintonce
