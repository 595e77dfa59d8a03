{{- /* ClickHouse's file of users, from a map of usernames to verifiers. */ -}}
{{- define "usersFile" -}}
<clickhouse>
  <users>
    <default remove="remove"/>
    {{- range $username, $verifier := . }}
    <{{ $username }}>
      <password_sha256_hex>{{ $verifier }}</password_sha256_hex>
      <networks><ip>::/0</ip></networks>
      <profile>default</profile>
      <quota>default</quota>
    </{{ $username }}>
    {{- end }}
  </users>
</clickhouse>
{{- end }}
