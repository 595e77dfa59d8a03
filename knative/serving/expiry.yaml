# Revokes expired passwords (docs/people/offboarding-and-access-reviews.md). It calls the Kubernetes API directly, which lets the mint service stay
# scaled to zero.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: mintonce-expiry
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: expiry
spec:
  schedule: "* * * * *"
  # Concurrent runs are safe, but wasteful.
  concurrencyPolicy: Forbid
  # A missed run is skipped: the next one does the same work.
  startingDeadlineSeconds: 50
  successfulJobsHistoryLimit: 0
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: mintonce
        app.kubernetes.io/component: expiry
    spec:
      backoffLimit: 0
      # A hung run would block subsequent runs.
      activeDeadlineSeconds: 120
      template:
        metadata:
          labels:
            app.kubernetes.io/name: mintonce
            app.kubernetes.io/component: expiry
        spec:
          serviceAccountName: mintonce
          restartPolicy: Never
          # Service links would add MINTONCE_… variables that look like settings.
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: mintonce
              image: ghcr.io/mintonce/mintonce
              command: [node, dist/cli.js, expire]
              env:
                - name: MINTONCE_LOG_LEVEL
                  value: info
              resources:
                requests:
                  cpu: 50m
                  memory: 96Mi
                limits:
                  memory: 256Mi
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop: [ALL]
                readOnlyRootFilesystem: true
