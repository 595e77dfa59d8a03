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
