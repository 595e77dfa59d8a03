# Only the users' file of an engine that takes its verifiers as Helm values.
apiVersion: v1
kind: Secret
metadata: {name: {{ .Release.Name }}-users}
stringData:
  {{- range $username, $user := .Values.users }}
  {{ $username }}: {{ get $.Values._accounts (printf "u%s" (sha256sum $username)) | quote }}
  {{- end }}
