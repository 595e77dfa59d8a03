# Not tested: based on the source code of the Outline VPN server (outline-server 4f59eea8, outline-ss-server 1.9.3-rc2).
# Shadowsocks derives its encryption key from the password and therefore cannot use a hash.
# The pod does not start until a password is minted. A change reaches the file within 2 minutes. The probe then restarts
# the server, which closes all connections. A Login needs settleSeconds: 180.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: vpn.jane.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext
    credentials.cozystack.io/username: jane
    credentials.cozystack.io/key: config.yml
    credentials.cozystack.io/template: |
      keys:
        - { id: "{username}", port: 40000, cipher: chacha20-ietf-poly1305, secret: "{value}" }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: vpn
spec:
  selector:
    matchLabels: { app: vpn }
  template:
    metadata:
      labels: { app: vpn }
    spec:
      containers:
        - name: outline
          image: quay.io/outline/shadowbox:stable
          # Only the Shadowsocks server: the image's management API could show and add keys.
          command:
            - sh
            - -c
            - cp /account/config.yml /tmp/ && exec /opt/outline-server/bin/outline-ss-server -config /tmp/config.yml -replay_history 10000
          livenessProbe:
            exec: { command: [cmp, -s, /account/config.yml, /tmp/config.yml] }
            failureThreshold: 2
          ports:
            - { containerPort: 40000, protocol: TCP }
            - { containerPort: 40000, protocol: UDP }
          volumeMounts: [{ name: account, mountPath: /account }]
      volumes:
        - name: account
          secret:
            secretName: vpn.jane.account
            items: [{ key: config.yml, path: config.yml }]
