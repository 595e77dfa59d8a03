apiVersion: k8s.mariadb.com/v1alpha1
kind: MariaDB
metadata: {name: {{ .Release.Name }}}
spec:
  image: docker.io/library/mariadb:10.11
  storage: {ephemeral: true}
  startupProbe: {initialDelaySeconds: 2, periodSeconds: 2, failureThreshold: 90}
  readinessProbe: {initialDelaySeconds: 2, periodSeconds: 2}
{{- range $username, $user := .Values.users }}
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: User
metadata: {name: {{ $username }}}
spec:
  mariaDbRef: {name: {{ $.Release.Name }}}
  retryInterval: 2s
  passwordHashSecretKeyRef: {name: {{ $.Release.Name }}.{{ $username }}.account, key: password}
{{- end }}
