{{- /* A tenant may list root, which only chooses the password in the Secret. */}}
{{- range $username, $user := omit .Values.users "root" }}
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: User
metadata: {name: {{ $.Release.Name }}-{{ $username }}}
spec:
  mariaDbRef: {name: {{ $.Release.Name }}}
  name: {{ $username }}
  maxUserConnections: {{ $user.maxUserConnections }}
  retryInterval: 2s
  passwordSecretKeyRef: {name: {{ $.Release.Name }}-credentials, key: {{ $username }}}
{{- end }}
