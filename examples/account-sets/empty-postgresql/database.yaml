# For a new server, use examples/getting-started. This directory is kept for existing installations, which should
# follow "Detaching a Login from an admin Secret" in docs/operations/backup-and-restore.md.
#
# An empty PostgreSQL server that uses the official image. It is a stand-in for your own server: one pod, no backups.
# See docs/databases/accountsets.md.
apiVersion: v1
kind: Namespace
metadata:
  name: db
---
# This account and Login generate the Secret orders-admin with a random password, which keeps it out of the manifests.
# You can also create the Secret in any other way. Do not rotate, edit or delete it: the image reads the password only
# on first startup.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: orders-admin.account
  namespace: db
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: sha512-crypt # nothing reads this hash
    credentials.cozystack.io/deliver-to: db/orders-admin
stringData:
  username: postgres
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: orders-admin
  namespace: db
spec:
  credentials:
    names: [orders-admin]
  settleSeconds: 0 # no delay is needed: the server reads the password from the Login's Secret
---
apiVersion: v1
kind: Service
metadata:
  name: orders
  namespace: db
spec:
  clusterIP: None # clients connect to the pod itself, so the server sees their addresses
  selector: { app: orders }
  ports:
    - port: 5432
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orders
  namespace: db
spec:
  serviceName: orders
  podManagementPolicy: Parallel # so that a change also replaces an unready pod
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
    spec:
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 } # the postgres user of the image
      containers:
        - name: postgres
          image: docker.io/library/postgres:18
          # Clients cannot verify this certificate. In production, mount one from your CA.
          command: [sh, -ec]
          args:
            - |
              openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=orders -days 3650 \
                -keyout /tmp/tls.key -out /tmp/tls.crt
              exec docker-entrypoint.sh postgres -c ssl=on -c ssl_key_file=/tmp/tls.key -c ssl_cert_file=/tmp/tls.crt
          env:
            - name: POSTGRES_PASSWORD
              valueFrom:
                secretKeyRef: { name: orders-admin, key: password }
            # Without this, the server does not require a password from clients that connect through a forwarded port.
            - name: POSTGRES_INITDB_ARGS
              value: --auth-host=scram-sha-256
          readinessProbe:
            exec: { command: [pg_isready, -h, 127.0.0.1] }
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/postgresql }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
