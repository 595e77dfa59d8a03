# A Login needs settleSeconds: 150, because the kubelet takes a minute or two to update the file.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: bus.app.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: bcrypt
    credentials.cozystack.io/username: app
    credentials.cozystack.io/key: user.conf
    credentials.cozystack.io/template: |
      user: "{username}"
      password: "{value}"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: bus
data:
  nats.conf: |
    listen: 0.0.0.0:4222
    pid_file: "/run/nats/pid"
    authorization {
      # One entry for each account.
      users: [
        { include "users/app.conf" }
      ]
    }
---
apiVersion: v1
kind: Pod
metadata:
  name: bus
spec:
  shareProcessNamespace: true # lets the reloader signal the server
  containers:
    - name: nats
      image: docker.io/library/nats:2.12-alpine
      command: [nats-server, --config, /etc/nats/nats.conf]
      readinessProbe: { tcpSocket: { port: 4222 }, periodSeconds: 2 }
      volumeMounts:
        - { name: config, mountPath: /etc/nats } # no subPath: it would never get a new password
        - { name: run, mountPath: /run/nats }
    - name: reloader
      image: docker.io/library/nats:2.12-alpine
      command:
        - sh
        - -c
        - |
          while sleep 2; do
            now=$(cksum /etc/nats/users/*)
            [ "$now" = "$loaded" ] && continue
            nats-server --signal reload=/run/nats/pid && loaded=$now
          done
      volumeMounts:
        - { name: config, mountPath: /etc/nats }
        - { name: run, mountPath: /run/nats }
  volumes:
    - name: run
      emptyDir: {}
    - name: config
      projected:
        sources:
          - configMap: { name: bus }
          # Listing the key makes the pod wait until the first password is minted.
          - secret: { name: bus.app.account, items: [{ key: user.conf, path: users/app.conf }] }
