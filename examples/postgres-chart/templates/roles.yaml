{{- range $username, $user := .Values.users }}
{{- $credential := printf "%s.%s" $.Release.Name (regexReplaceAll "[^a-z0-9-]" (lower $username) "-") }}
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
