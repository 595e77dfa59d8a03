{{/* What the Deployment and the hook share: a literal username, and a password in a file. */}}
{{- define "notes.container" -}}
image: dev.local/django:1
env:
  - { name: PYTHONPATH, value: /etc/settings }
  - { name: DJANGO_SETTINGS_MODULE, value: production }
  - { name: DB_HOST, value: {{ .Values.database.host | quote }} }
  - { name: DB_NAME, value: {{ .Values.database.name | quote }} }
  - { name: DB_USER, value: {{ .Values.database.username | quote }} }
  - { name: DB_PASSWORD_FILE, value: /etc/secrets/db-password }
volumeMounts:
  - { name: settings, mountPath: /etc/settings, readOnly: true }
  - { name: secrets, mountPath: /etc/secrets, readOnly: true }
{{- end }}

{{- define "notes.volumes" -}}
volumes:
  - { name: settings, configMap: { name: {{ .Release.Name }} } }
  - { name: secrets, secret: { secretName: {{ .Release.Name }} } }
{{- end }}
