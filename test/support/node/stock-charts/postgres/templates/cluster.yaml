apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: {{ .Release.Name }}}
spec:
  instances: 1
  imageName: {{ quote .Values.image }}
  storage: {size: {{ quote .Values.size }}}
  enableSuperuserAccess: true
