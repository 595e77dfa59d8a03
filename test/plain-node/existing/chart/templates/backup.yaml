apiVersion: batch/v1
kind: CronJob
metadata: { name: {{ .Release.Name }}-backup }
spec:
  # The test starts this CronJob's Jobs itself, because it needs several each minute.
  schedule: "@yearly"
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              image: docker.io/library/postgres:18
              command: [sh, -ec, 'echo "$PGUSER"; pg_dump']
              env:
                - { name: PGHOST, value: {{ .Values.database.host | quote }} }
                - { name: PGDATABASE, value: {{ .Values.database.name | quote }} }
                - { name: PGUSER, value: {{ .Values.database.username | quote }} }
                - name: PGPASSWORD
                  valueFrom:
                    secretKeyRef: { name: {{ .Release.Name }}, key: db-password }
