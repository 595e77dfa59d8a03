apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: {{ .Release.Name }}
spec:
  instances: 1
  imageName: {{ quote .Values.image }}
  storage: {size: {{ quote .Values.size }}}
  managed:
    roles:
      - name: app
        login: false   # its members can set its password, so it must not log in
      {{- if .Values.managedRoles }}
      {{- range $username, $user := .Values.users }}
      - name: {{ quote $username }}
        login: true
        inRoles: [app]   # the owner of the database "app"
        passwordSecret: {name: {{ include "credential" (list $.Release.Name $username) }}.account}
      {{- end }}
      {{- /* A role that only leaves this list keeps its password. So a removed user stays in it, as absent. */}}
      {{- $running := lookup "postgresql.cnpg.io/v1" "Cluster" .Release.Namespace .Release.Name }}
      {{- range $role := dig "spec" "managed" "roles" list $running }}
      {{- if not (or (eq $role.name "app") (hasKey $.Values.users $role.name)) }}
      - name: {{ quote $role.name }}
        ensure: absent
      {{- end }}
      {{- end }}
      {{- end }}
