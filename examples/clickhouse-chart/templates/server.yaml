apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector: {app.kubernetes.io/instance: {{ .Release.Name }}}
  ports: [{name: http, port: 8123}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}
  selector:
    matchLabels: {app.kubernetes.io/instance: {{ .Release.Name }}}
  template:
    metadata:
      labels: {app.kubernetes.io/instance: {{ .Release.Name }}}
    spec:
      containers:
        - name: clickhouse
          image: {{ quote .Values.image }}
          env:
            - {name: CLICKHOUSE_SKIP_USER_SETUP, value: "1"}   # the image must not write to users.d
          readinessProbe: {httpGet: {path: /ping, port: 8123}, periodSeconds: 2}
          volumeMounts:
            - {name: data, mountPath: /var/lib/clickhouse}
            # The kubelet updates the file a minute or two after a mint, and ClickHouse reads it without a restart.
            - {name: users, mountPath: /etc/clickhouse-server/users.d}
      volumes:
        - name: users
          secret: {secretName: {{ .Release.Name }}-users}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ quote .Values.size }}}}
