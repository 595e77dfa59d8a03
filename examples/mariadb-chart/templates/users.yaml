{{- range $username, $user := .Values.users }}
{{- $account := regexReplaceAll "[^a-z0-9-]" (lower $username) "-" }}
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: User
metadata:
  # In a fork, keep the name that the previous chart used for this object. Deleting the object drops the user.
  name: {{ $.Release.Name }}-{{ $account }}
spec:
  mariaDbRef: {name: {{ $.Release.Name }}}
  name: {{ quote $username }}
  maxUserConnections: {{ dig "maxUserConnections" 10 $user }}
  retryInterval: 2s
  # Do not use passwordSecretKeyRef, which would treat the verifier as the password.
  passwordHashSecretKeyRef: {name: {{ $.Release.Name }}.{{ $account }}.account, key: password}
{{- end }}
