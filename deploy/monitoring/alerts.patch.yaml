# The alerts of the mint service.
- op: add
  path: /spec/groups/0
  value:
    name: mintonce
    rules:
      - alert: MintonceDown
        expr: absent(mintonce_build_info)
        for: 5m
        labels: {severity: critical, namespace: mintonce}
        annotations:
          summary: Prometheus cannot reach any pod of the mint service.
          description: >-
            Run `mintonce doctor`. If the pods are ready, check that their NetworkPolicy allows traffic from the namespace of Prometheus.
            See docs/operations/troubleshooting.md.
      # Requires kube-apiserver metrics. If there are no pods, MintonceDown fires instead.
      - alert: MintonceUnavailable
        expr: |-
          max(aggregator_unavailable_apiservice{name="v1alpha1.credentials.cozystack.io"}) > 0
          and on () mintonce_build_info
        for: 5m
        labels: {severity: critical, namespace: mintonce}
        annotations:
          summary: The mint service pods are running, but kube-apiserver cannot use them.
          description: >-
            Mint requests fail and namespaces cannot be deleted. Run `mintonce doctor`.
            See docs/operations/troubleshooting.md.
      # Uses a count, because mint requests are too infrequent for a ratio.
      - alert: MintonceMintsFailing
        expr: sum(increase(mintonce_failed_mints_total[15m])) >= 3
        for: 5m
        labels: {severity: warning, namespace: mintonce}
        annotations:
          summary: Mint requests are failing with server errors.
          description: >-
            Run `mintonce doctor` and check the pod logs.
            See docs/operations/troubleshooting.md.
      # Every replica reports the same passwords.
      - alert: MintoncePasswordsOverdue
        expr: max(mintonce_overdue_passwords) > 0
        for: 10m
        labels: {severity: warning, namespace: mintonce}
        annotations:
          summary: "Passwords that still work after their expiry time: {{ $value }}."
          description: >-
            Run `mintonce doctor`. The expiry_failed log event identifies each password.
            See docs/operations/troubleshooting.md.
      # One replica that scans is enough. In the other expiry modes, the pods are not required to scan.
      - alert: MintonceExpiryStopped
        expr: |-
          time() - max(mintonce_expiry_last_look_timestamp_seconds) > 300
          and on () mintonce_expiry_info{mode="timer"}
        for: 5m
        labels: {severity: warning, namespace: mintonce}
        annotations:
          summary: The mint service has stopped scanning for expired passwords.
          description: >-
            Passwords may keep working after their expiry time. Run `mintonce doctor` and search the log for expiry_failed.
            See docs/operations/troubleshooting.md.
      # Renewal is due long before the last sixth of the validity period, however short that period is.
      - alert: MintonceCertificateEnding
        expr: |-
          min by (certificate) (
            mintonce_certificate_end_timestamp_seconds - time()
            < clamp_max(mintonce_certificate_lifetime_seconds / 6, 14 * 86400)
          )
        for: 5m
        labels: {severity: warning, namespace: mintonce}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of mintonce has not been renewed."
          description: >-
            When it expires, kube-apiserver stops trusting the mint service. Run `mintonce doctor`, and check cert-manager if you use it.
            See docs/operations/troubleshooting.md.
