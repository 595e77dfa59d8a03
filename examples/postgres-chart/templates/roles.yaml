{{- if not .Values.managedRoles }}
{{- range $username, $user := .Values.users }}
{{- $credential := include "credential" (list $.Release.Name $username) }}
---
apiVersion: postgresql.cnpg.io/v1
kind: DatabaseRole
metadata:
  name: {{ $credential }}
spec:
  cluster: {name: {{ $.Release.Name }}}
  name: {{ quote $username }}
  login: true
  inRoles: [app]                      # the owner of the database "app"
  databaseRoleReclaimPolicy: delete   # a removed user is dropped
  passwordSecret: {name: {{ $credential }}.account}
{{- end }}
{{- end }}
