apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-migrate
  annotations:
    helm.sh/hook: post-install,pre-upgrade
spec:
  # A single failed attempt fails the upgrade.
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          {{- include "notes.container" . | nindent 10 }}
          command: [python3, -m, django, migrate, notes, {{ .Values.migration | quote }}]
      {{- include "notes.volumes" . | nindent 6 }}
