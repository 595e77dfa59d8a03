# For a new server, use examples/wordpress. This directory is kept for existing installations, which should
# follow "Detaching a Login from an admin Secret" in docs/operations/backup-and-restore.md.
#
# An empty MariaDB server that uses the official image. It is a stand-in for your own server: one pod, no backups, no
# TLS.
apiVersion: v1
kind: Namespace
metadata:
  name: db
---
# This account and Login generate the Secret blog-admin with a random password, which keeps it out of the manifests. You
# can also create the Secret in any other way. Do not rotate it: the image reads the password only on first startup.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: blog-admin.account
  namespace: db
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: sha512-crypt # nothing reads this hash
    credentials.cozystack.io/deliver-to: db/blog-admin
stringData:
  username: root
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: blog-admin
  namespace: db
spec:
  credentials:
    names: [blog-admin]
  settleSeconds: 0 # no delay is needed: the server reads the password from the Login's Secret
---
apiVersion: v1
kind: Service
metadata:
  name: blog
  namespace: db
spec:
  clusterIP: None # clients connect to the pod itself, so the server sees their addresses
  selector: { app: blog }
  ports:
    - port: 3306
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: blog
  namespace: db
spec:
  serviceName: blog
  podManagementPolicy: Parallel # so that a change also replaces an unready pod
  selector:
    matchLabels: { app: blog }
  template:
    metadata:
      labels: { app: blog }
    spec:
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 } # the mysql user of the image
      containers:
        - name: mariadb
          image: docker.io/library/mariadb:10.11
          env:
            - name: MARIADB_ROOT_PASSWORD
              valueFrom:
                secretKeyRef: { name: blog-admin, key: password }
          readinessProbe:
            tcpSocket: { port: 3306 }
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/mysql }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
