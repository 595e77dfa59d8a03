# Two S3 keys: `admin` creates buckets, and `uploader` can use only the objects in the bucket `uploads`.
# The pod waits until both have been minted. seaweedfs.yaml explains its probe and its second container.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: media.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext
    credentials.cozystack.io/username: admin
    credentials.cozystack.io/key: identity.json
    credentials.cozystack.io/template: |
      {
        "name": "{username}",
        "credentials": [{ "accessKey": "{username}", "secretKey": "{value}" }],
        "actions": ["Admin"]
      }
---
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: media.uploader.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext
    credentials.cozystack.io/username: uploader
    credentials.cozystack.io/key: identity.json
    # Keep the `/*`: with `Write:uploads`, the key could set a public bucket policy, which would outlast its revocation.
    # In return, SeaweedFS 4.18 denies DeleteObjects, and clients must delete objects one at a time.
    credentials.cozystack.io/template: |
      {
        "name": "{username}",
        "credentials": [{ "accessKey": "{username}", "secretKey": "{value}" }],
        "actions": ["List:uploads", "Read:uploads/*", "Write:uploads/*"]
      }
---
apiVersion: v1
kind: Pod
metadata:
  name: media
spec:
  securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
  containers:
    - name: seaweedfs
      image: docker.io/chrislusf/seaweedfs:4.18
      command:
        - sh
        - -ec
        - |
          cat /etc/accounts/*.json > /tmp/loaded
          # Joins the identities: every closing brace on a line of its own gets a comma, except the last.
          { echo '{"identities": ['; sed '$!s/^}$/},/' /tmp/loaded; echo ']}'; } > /tmp/s3.json
          exec weed server -ip=127.0.0.1 -dir=/data -volume.max=0 -volume.preStopSeconds=0 \
            -master.peers=none -master.volumeSizeLimitMB=1024 \
            -s3 -s3.port=8334 -s3.port.iceberg=0 -s3.iam=false -s3.config=/tmp/s3.json
      livenessProbe:
        exec: { command: [sh, -c, "cat /etc/accounts/*.json | cmp -s - /tmp/loaded"] }
        initialDelaySeconds: 5
        periodSeconds: 5
        failureThreshold: 1
      volumeMounts:
        - { name: accounts, mountPath: /etc/accounts }
        - { name: data, mountPath: /data }
    - name: s3
      image: docker.io/alpine/socat:1.8.0.0
      command: [socat, "TCP-LISTEN:8333,bind=0.0.0.0,fork,reuseaddr", "TCP:127.0.0.1:8334"]
      readinessProbe: { httpGet: { port: 8333, path: /healthz }, periodSeconds: 2 }
  volumes:
    - name: data
      emptyDir: {}
    - name: accounts
      projected:
        sources:
          - secret: { name: media.admin.account, items: [{ key: identity.json, path: admin.json }] }
          - secret: { name: media.uploader.account, items: [{ key: identity.json, path: uploader.json }] }
