{{- include "choosePasswords" . }}
{{- $verifiers := dict }}
{{- range $username, $password := .Values._passwords }}
{{- $_ := set $verifiers $username (sha256sum $password) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata: {name: {{ .Release.Name }}-users}
stringData:
  accounts.xml: {{ include "usersFile" $verifiers | quote }}
