# The mint service has no metrics while it is scaled to zero, so its only alert watches the expiry CronJob.
- op: add
  path: /spec/groups/0
  value:
    name: mintonce
    rules:
      # Requires kube-state-metrics. A CronJob that has never succeeded has no series for its last success.
      - alert: MintonceExpiryJobFailing
        expr: |-
          max(kube_cronjob_info{namespace="mintonce",cronjob="mintonce-expiry"})
          unless time() - max(kube_cronjob_status_last_successful_time{namespace="mintonce",cronjob="mintonce-expiry"}) < 180
        for: 10m
        labels: {severity: warning, namespace: mintonce}
        annotations:
          summary: The CronJob that revokes expired passwords is failing or not running.
          description: >-
            Passwords may keep working after their expiry time. Run `mintonce doctor` and check the log of the last Job of mintonce-expiry.
            See docs/operations/troubleshooting.md.
