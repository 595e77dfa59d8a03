# A server as the official image sets it up: the Secret orders-admin has the superuser's password, and there is no CA.
apiVersion: v1
kind: Namespace
metadata:
  name: db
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
