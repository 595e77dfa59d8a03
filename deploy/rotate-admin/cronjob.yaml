apiVersion: batch/v1
kind: CronJob
metadata:
  name: mintonce-rotate-admin
  labels: &labels
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: rotate-admin
spec:
  schedule: "17 9 * * 2" # every Tuesday
  # Concurrent runs are safe, because each takes a lock in the database.
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      # A retry finishes an interrupted rotation.
      backoffLimit: 2
      activeDeadlineSeconds: 900
      template:
        metadata:
          labels: *labels
        spec:
          serviceAccountName: mintonce-rotate-admin
          restartPolicy: Never
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: mintonce
              image: ghcr.io/mintonce/mintonce
              command: [node, dist/cli.js, rotate-admin, --no-tunnel]
              args: [ACCOUNTSET]
              resources:
                requests:
                  cpu: 20m
                  memory: 128Mi
                limits:
                  memory: 256Mi
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop: [ALL]
                readOnlyRootFilesystem: true
