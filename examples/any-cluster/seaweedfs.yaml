# An S3 key: the username is the access key ID, and the password is the secret key.
# A Login needs settleSeconds: 210, because the kubelet takes a minute or two to update the file, and then the server restarts.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: files.app.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext # the server needs the key itself to check a signature
    credentials.cozystack.io/username: app
    credentials.cozystack.io/key: s3.json
    credentials.cozystack.io/template: |
      {
        "identities": [{
          "name": "{username}",
          "credentials": [{ "accessKey": "{username}", "secretKey": "{value}" }],
          "actions": ["Admin"]
        }]
      }
---
apiVersion: v1
kind: Pod
metadata:
  name: files
spec:
  securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
  containers:
    - name: seaweedfs
      image: docker.io/chrislusf/seaweedfs:4.18
      command:
        - sh
        - -ec
        - |
          cat /etc/account/s3.json > /tmp/loaded.json
          exec weed server -ip=127.0.0.1 -dir=/data -volume.max=0 -volume.preStopSeconds=0 \
            -master.peers=none -master.volumeSizeLimitMB=1024 \
            -s3 -s3.port=8334 -s3.port.iceberg=0 -s3.iam=false -s3.config=/tmp/loaded.json
      # SeaweedFS 4.18 keeps the old key after a SIGHUP, so this probe restarts it when the file changes.
      livenessProbe:
        exec: { command: [cmp, -s, /etc/account/s3.json, /tmp/loaded.json] }
        initialDelaySeconds: 5
        periodSeconds: 5
        failureThreshold: 1
      volumeMounts:
        - { name: account, mountPath: /etc/account } # no subPath: it would never get a new key
        - { name: data, mountPath: /data }
    # The other SeaweedFS ports are unauthenticated, and the gRPC port of the S3 gateway can even add keys. The server
    # therefore listens on loopback, and this container exposes only S3.
    - name: s3
      image: docker.io/alpine/socat:1.8.0.0
      command: [socat, "TCP-LISTEN:8333,bind=0.0.0.0,fork,reuseaddr", "TCP:127.0.0.1:8334"]
      readinessProbe: { httpGet: { port: 8333, path: /healthz }, periodSeconds: 2 }
  volumes:
    - name: data
      emptyDir: {}
    - name: account
      # Listing the key makes the pod wait until the first password is minted. A file without identities would disable
      # authentication.
      secret: { secretName: files.app.account, items: [{ key: s3.json, path: s3.json }] }
