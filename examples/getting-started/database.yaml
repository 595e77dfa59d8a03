# An empty PostgreSQL server that uses the official image. It is a stand-in for your own server: one pod, no backups.
# It waits for the Secrets orders-admin and orders-tls, which you create as shown in docs/getting-started/quick-start.md.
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
apiVersion: v1
kind: ConfigMap
metadata:
  name: orders
  namespace: db
data:
  pg_hba.conf: |
    # The superuser can log in only from inside the pod, with "kubectl exec".
    local   all  postgres       trust
    # Every other connection needs TLS and a password, also through a forwarded port.
    hostssl all  all       all  scram-sha-256
  admin-user.sql: |
    -- Runs once, on an empty volume. The image has given this password to the superuser. It moves to a
    -- least-privilege admin user for the operator. See docs/databases/admin-user.md.
    \getenv password POSTGRES_PASSWORD
    ALTER ROLE postgres PASSWORD NULL;
    CREATE ROLE mintonce LOGIN CREATEROLE CREATEDB PASSWORD :'password';
    GRANT pg_signal_backend, pg_monitor TO mintonce;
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
          command: [docker-entrypoint.sh, postgres]
          args:
            - --hba_file=/config/pg_hba.conf
            - --ssl=on
            - --ssl_cert_file=/tls/tls.crt
            - --ssl_key_file=/tls/tls.key
          env:
            - name: POSTGRES_PASSWORD
              valueFrom:
                secretKeyRef: { name: orders-admin, key: password }
          readinessProbe:
            exec: { command: [pg_isready, -h, 127.0.0.1] }
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/postgresql }
            - { name: config, mountPath: /config, readOnly: true }
            - {
                name: config,
                mountPath: /docker-entrypoint-initdb.d/admin-user.sql,
                subPath: admin-user.sql,
                readOnly: true,
              }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: config
          configMap: { name: orders }
        - name: tls
          secret: { secretName: orders-tls, defaultMode: 416 } # 0640, because PostgreSQL rejects a world-readable key
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
