{{- range $username, $user := .Values.users }}
{{- $account := regexReplaceAll "[^a-z0-9-]" (lower $username) "-" }}
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: User
metadata:
  # In a fork, keep the name that the older chart gave this object. The operator drops the user of a deleted one.
  name: {{ $.Release.Name }}-{{ $account }}
spec:
  mariaDbRef: {name: {{ $.Release.Name }}}
  name: {{ quote $username }}
  maxUserConnections: {{ dig "maxUserConnections" 10 $user }}
  retryInterval: 2s
  # Not passwordSecretKeyRef: with that, the verifier itself would be the password.
  passwordHashSecretKeyRef: {name: {{ $.Release.Name }}.{{ $account }}.account, key: password}
{{- end }}
