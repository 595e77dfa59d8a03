# Prometheus reads its web configuration on every request and does not need to be reloaded.
# A Login needs settleSeconds: 150, because the kubelet takes a minute or two to update the file.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: metrics.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: bcrypt
    credentials.cozystack.io/username: admin
    credentials.cozystack.io/key: web.yml
    credentials.cozystack.io/template: |
      basic_auth_users:
        "{username}": "{value}"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: metrics
data:
  prometheus.yml: |
    scrape_configs: [] # your targets
---
apiVersion: v1
kind: Pod
metadata:
  name: metrics
spec:
  containers:
    - name: prometheus
      image: quay.io/prometheus/prometheus:v3.5.0
      command:
        - prometheus
        - --config.file=/etc/prometheus/config/prometheus.yml
        - --web.config.file=/etc/prometheus/account/web.yml
        - --web.listen-address=0.0.0.0:9090
        - --storage.tsdb.path=/prometheus
      readinessProbe: { tcpSocket: { port: 9090 }, periodSeconds: 2 } # /-/ready needs the password too
      volumeMounts:
        - { name: config, mountPath: /etc/prometheus/config }
        - { name: account, mountPath: /etc/prometheus/account } # no subPath: it would never get a new password
        - { name: data, mountPath: /prometheus }
  volumes:
    - name: data
      emptyDir: {}
    - name: config
      configMap: { name: metrics }
    - name: account
      # Listing the key makes the pod wait until the first password is minted. An empty file would disable
      # authentication.
      secret: { secretName: metrics.admin.account, items: [{ key: web.yml, path: web.yml }] }
