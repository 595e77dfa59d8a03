# The alerts that do not use metrics of the mint service. deploy/monitoring and knative/monitoring each add a group for it.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mintonce
spec:
  groups:
    - name: mintonce-logins
      rules:
        # The reason label is dropped so that a new reason does not restart the alert.
        - alert: MintonceLoginStuck
          expr: max by (namespace, login) (mintonce_login_stuck)
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "Login {{ $labels.namespace }}/{{ $labels.login }} is stuck."
            description: >-
              Run `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`, then `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        # Without pods, there are no series. One day after the last sample, the Login controller is considered
        # uninstalled.
        - alert: MintonceLoginsDown
          expr: |-
            max(count_over_time(up{job="mintonce-logins-metrics"}[1d]))
            unless max(up{job="mintonce-logins-metrics"}) == 1
          for: 15m
          labels: {severity: warning, namespace: mintonce}
          annotations:
            summary: Prometheus cannot reach the Login controller.
            description: >-
              Passwords may not be rotated, and stuck Logins go unnoticed. Run `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        # The Login controller still responds to scrapes when it cannot watch. One instance that can watch is enough.
        - alert: MintonceLoginsNotWatched
          expr: max(mintonce_login_helper_ready) == 0
          for: 5m
          labels: {severity: warning, namespace: mintonce}
          annotations:
            summary: The Login controller cannot list or watch Logins or their Secrets.
            description: >-
              Passwords may not be delivered or rotated. Run `mintonce doctor` and search the controller log for watch_failed.
              See docs/operations/troubleshooting.md.
        # The delay allows for a release that updates its Login and its workloads one after the other.
        - alert: MintonceLoginRotationBlocked
          expr: max by (namespace, login) (mintonce_login_rotation_blocked) == 1
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "A rotation of Login {{ $labels.namespace }}/{{ $labels.login }} would lock its application out."
            description: >-
              The password keeps working, but the Login controller will not rotate it. See the Rotatable condition in
              `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`, or run `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        - alert: MintonceLoginDegraded
          expr: max by (namespace, login) (mintonce_login_degraded) == 1
          for: 2m
          labels: {severity: warning}
          annotations:
            summary: "A workload of Login {{ $labels.namespace }}/{{ $labels.login }} may be failing after a password change."
            description: >-
              For the workload and how to check it, see the Degraded condition in
              `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`, then run `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        - alert: MintonceLoginOutage
          expr: max by (namespace, login) (mintonce_login_outage) == 1
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: "A workload of Login {{ $labels.namespace }}/{{ $labels.login }} cannot log in or has no ready pod after a password change."
            description: >-
              For the workload, the cause and the fix, see the Degraded condition in
              `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`, then run `mintonce doctor`.
              See docs/operations/troubleshooting.md.
    - name: mintonce-operator
      rules:
        # The reason label is dropped so that a new reason does not restart the alert.
        - alert: MintonceAccountSetNotReady
          expr: max by (namespace, accountset) (mintonce_accountset_ready) == 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "AccountSet {{ $labels.namespace }}/{{ $labels.accountset }} is not ready."
            description: >-
              Password changes and revocations may not reach the database.
              Run `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`, then `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        # Without pods, there are no series. One day after the last sample, the operator is considered uninstalled.
        - alert: MintonceOperatorDown
          expr: |-
            max(count_over_time(up{job="mintonce-operator-metrics"}[1d]))
            unless max(mintonce_accountset_operator_ready) == 1
          for: 10m
          labels: {severity: warning, namespace: mintonce}
          annotations:
            summary: The AccountSet operator is down or cannot watch AccountSets.
            description: >-
              Password changes and revocations do not reach the databases, so revoked passwords still work. Run `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        # Team members do not affect the readiness of the AccountSet.
        - alert: MintoncePersonNotApplied
          expr: max by (namespace, accountset, team) (mintonce_accountset_unapplied_people) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "A password change or revocation in team {{ $labels.namespace }}/{{ $labels.accountset }}.{{ $labels.team }} has not reached the database."
            description: >-
              A revoked password may still work. See status.teams in
              `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`, then run `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        # Such a user does not affect readiness either, because it may belong to another cluster.
        - alert: MintonceStrayUser
          expr: max by (namespace, accountset) (mintonce_accountset_stray_users) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "A user of AccountSet {{ $labels.namespace }}/{{ $labels.accountset }} can log in, but has no entry."
            description: >-
              Revocation and expiry do not apply to its password. See status.strayUsers in
              `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`, then run `mintonce doctor`.
              See docs/operations/backup-and-restore.md#restoring-the-database and docs/operations/troubleshooting.md.
        # The AccountSet stays ready, because each repair succeeds.
        - alert: MintonceRepeatedRepairs
          expr: max by (namespace, accountset) (mintonce_accountset_repeated_repairs) > 0
          labels: {severity: warning}
          annotations:
            summary: "Something keeps changing the users of AccountSet {{ $labels.namespace }}/{{ $labels.accountset }}."
            description: >-
              A revoked password may work between repairs. The likely cause is a second writer, such as a chart's
              init job. See status.repairs in
              `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`, then run `mintonce doctor`.
              See docs/reference/database-users.md#repeated-repairs and docs/operations/troubleshooting.md.
        # The delay allows for a Login that is moving to a renamed entry.
        - alert: MintonceRemovedAccountNotRevoked
          expr: max by (namespace, accountset) (mintonce_accountset_removed_accounts) > 0
          for: 30m
          labels: {severity: warning}
          annotations:
            summary: "An account was removed from AccountSet {{ $labels.namespace }}/{{ $labels.accountset }}, but its password may still work."
            description: >-
              The operator keeps a password that a Login may be using. Find the account in status.users of
              `kubectl describe accountset -n {{ $labels.namespace }} {{ $labels.accountset }}`, or run `mintonce doctor`.
              If its application is gone, revoke it with `kubectl revoke`.
              See docs/applications/logins-and-rotation.md#deleting-a-login and docs/operations/troubleshooting.md.
    # These alerts cover only passwords whose rotation someone has set up.
    - name: mintonce-password-age
      rules:
        # The schedule defines the limit, so a daily and a yearly rotation need no separate thresholds.
        - alert: MintonceLoginPasswordOld
          expr: max by (namespace, login) (mintonce_login_rotation_overdue_seconds) > 7 * 86400
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "The password of Login {{ $labels.namespace }}/{{ $labels.login }} was due for rotation {{ $value | humanizeDuration }} ago."
            description: >-
              Its schedule may be suspended, or a rotation may be blocked or abandoned.
              Run `kubectl describe login -n {{ $labels.namespace }} {{ $labels.login }}`, then `mintonce doctor`.
              See docs/operations/troubleshooting.md.
        # The shipped CronJob runs weekly. The limit also allows for a monthly one.
        - alert: MintonceAdminPasswordOld
          expr: max by (namespace, accountset) (mintonce_accountset_admin_password_age_seconds{source="rotation"}) > 35 * 86400
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "The admin password of AccountSet {{ $labels.namespace }}/{{ $labels.accountset }} was last rotated {{ $value | humanizeDuration }} ago."
            description: >-
              Check the CronJob that runs `mintonce rotate-admin` and the logs of its last Job, then run `mintonce doctor`.
              See docs/databases/admin-user.md#monitoring and docs/operations/troubleshooting.md.
