{{- /*
The password of backup, which belongs to the platform. No Role and no definition may show this Secret to tenants.
Its other keys are the passwords that an older chart has generated. They stay until `mintonce convert job` deletes them.
*/}}
{{- $name := printf "%s-credentials" .Release.Name }}
{{- $passwords := dig "data" dict (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- if not $passwords.backup }}
{{- $_ := set $passwords "backup" (randAlphaNum 32 | b64enc) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    internal.cozystack.io/tenantresource: "false"   # omitting the label would not remove it
data: {{ toJson $passwords }}

{{- /*
A missing verifier fails the upgrade, so the server keeps the users that it has. Skipping that user would lock its
clients out, and an empty verifier must never reach the server.
*/}}
{{- $verifiers := dict "backup" ($passwords.backup | b64dec | sha256sum) }}
{{- range $username, $user := .Values.users }}
{{- $verifier := get $.Values._accounts (printf "u%s" (sha256sum $username)) }}
{{- if not $verifier }}
{{- fail (printf "user %q has no verifier in the values: update the HelmRelease while mintonce's webhooks run, so that they add its account Secret to valuesFrom" $username) }}
{{- end }}
{{- $_ := set $verifiers $username $verifier }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-users
stringData:
  accounts.xml: {{ include "usersFile" $verifiers | quote }}
