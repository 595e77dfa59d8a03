apiVersion: k8s.mariadb.com/v1alpha1
kind: MariaDB
metadata:
  name: {{ .Release.Name }}
spec:
  image: {{ quote .Values.image }}
  storage: {size: {{ quote .Values.size }}}
  # The operator logs in as root, so this password stays in plaintext.
  rootPasswordSecretKeyRef: {name: {{ .Release.Name }}-credentials, key: root}
  startupProbe: {initialDelaySeconds: 2, periodSeconds: 2, failureThreshold: 90}
  readinessProbe: {initialDelaySeconds: 2, periodSeconds: 2}
