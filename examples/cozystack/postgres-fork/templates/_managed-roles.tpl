{{- /*
The value of spec.managed.roles in the Cluster, for a fork of the Cozystack 1.7 Postgres chart: see examples/cozystack/README.md.
CloudNativePG resets every attribute, comment and membership that is not listed here. The init job recognizes the roles
of the chart by their comment and by their membership in the marker role, cozystack:managed.
*/}}
{{- define "fork.managedRoles" -}}
- name: cozystack:managed
  login: false
{{- range $database, $_ := .Values.databases }}
{{- range $access := list "admin" "readonly" }}
- name: {{ printf "%s_%s" $database $access | quote }}
  login: false
  inherit: false
  comment: role managed by helm
  inRoles: ["cozystack:managed"]
{{- end }}
{{- end }}
{{- range $username, $settings := .Values.users }}
{{- $user := default dict $settings }}
{{- if and $user.createRole (lt (trimPrefix "v" $.Values.version | atoi) 16) }}
{{- fail (printf "users.%s.createRole would let the user run programs on the server: remove it, or upgrade to PostgreSQL 16" $username) }}
{{- end }}
- name: {{ quote $username }}
  login: true
  replication: {{ not (empty $user.replication) }}
  createrole: {{ not (empty $user.createRole) }}
  bypassrls: {{ not (empty $user.bypassRls) }}
  comment: user managed by helm
  passwordSecret:
    name: {{ $.Release.Name }}.{{ regexReplaceAll "[^a-z0-9-]" (lower $username) "-" }}.account
  inRoles:
    - cozystack:managed
    {{- range $database, $options := $.Values.databases }}
    {{- range $access := list "admin" "readonly" }}
    {{- if has $username (dig "roles" $access list (default dict $options)) }}
    - {{ printf "%s_%s" $database $access | quote }}
    {{- end }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
