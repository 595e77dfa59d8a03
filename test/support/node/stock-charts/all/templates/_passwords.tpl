{{- /*
Sets .Values._passwords, once for all templates. A password comes from the values, or else from the release's Secret,
or else it is generated.
*/ -}}
{{- define "choosePasswords" }}
{{- if not .Values._passwords }}
{{- $stored := dig "data" dict (lookup "v1" "Secret" .Release.Namespace (printf "%s-credentials" .Release.Name)) }}
{{- $ofPlatform := dict "mariadb" (dict "root" dict) "clickhouse" (dict "backup" dict) "postgres" dict }}
{{- $passwords := dict }}
{{- range $username, $user := merge (deepCopy .Values.users) (get $ofPlatform .Chart.Name) }}
{{- $_ := set $passwords $username (coalesce $user.password (get $stored $username | b64dec) (randAlphaNum 16)) }}
{{- end }}
{{- $_ := set .Values "_passwords" $passwords }}
{{- end }}
{{- end }}
