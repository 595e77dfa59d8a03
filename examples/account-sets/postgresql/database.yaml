# For a new server, use examples/getting-started. This directory is kept for existing installations. Both use the same
# object names; do not apply one over the other.
#
# A PostgreSQL server without a database operator. It is a stand-in for your own server: one pod, no backups. See
# docs/databases/accountsets.md.
apiVersion: v1
kind: Namespace
metadata:
  name: db
---
# The admin password is also minted, which keeps it out of the manifests. This account and Login generate the Secret
# orders-admin. Both the server and the operator wait for it.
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
    credentials.cozystack.io/address: postgresql://orders.db.svc:5432/app
stringData:
  username: mintonce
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
kind: ConfigMap
metadata:
  name: orders-start
  namespace: db
data:
  # The database, its owner role, and the least-privilege admin user from docs/databases/admin-user.md. One statement per
  # line.
  first-start.sql: |
    CREATE ROLE app NOLOGIN;
    CREATE DATABASE app OWNER app;
    CREATE ROLE mintonce LOGIN CREATEROLE;
    GRANT pg_signal_backend, pg_read_all_stats TO mintonce;
    GRANT app, pg_read_all_data TO mintonce WITH ADMIN OPTION;
  start.sh: |
    set -eu
    run_sql() { postgres --single -D "$1" -c exit_on_error=on -c log_min_error_statement=panic postgres >/dev/null; }

    # The folder gets its name last, so that an interrupted first start begins again.
    if [ ! -d "$PGDATA" ]; then
      rm -rf "$PGDATA.new"
      # The superuser has no password. Use it with: kubectl exec orders-0 -- psql -U postgres
      initdb -D "$PGDATA.new" -U postgres --auth-local=trust --auth-host=scram-sha-256
      echo 'hostssl all all all scram-sha-256' >> "$PGDATA.new/pg_hba.conf"
      run_sql "$PGDATA.new" < /start/first-start.sql
      mv "$PGDATA.new" "$PGDATA"
    fi
    chmod 700 "$PGDATA"
    echo "ALTER ROLE mintonce PASSWORD '$ADMIN_PASSWORD'" | run_sql "$PGDATA"

    # Clients cannot verify this certificate. In production, mount one from your CA.
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=orders -days 3650 \
      -keyout /tmp/tls.key -out /tmp/tls.crt
    exec postgres -c listen_addresses='*' -c ssl=on -c ssl_key_file=/tmp/tls.key -c ssl_cert_file=/tmp/tls.crt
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
  podManagementPolicy: Parallel # so that a new admin password also replaces an unready pod
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
    spec:
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 } # the postgres user of the image
      containers:
        - name: postgres
          image: docker.io/library/postgres:15
          command: [sh, /start/start.sh]
          env:
            - name: PGDATA
              value: /data/postgresql
            - name: ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: { name: orders-admin, key: password }
          readinessProbe:
            exec: { command: [pg_isready, -U, postgres] }
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            preStop: # after SIGTERM, PostgreSQL would wait for its clients to disconnect
              exec: { command: [pg_ctl, stop, --mode=fast] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: start, mountPath: /start }
            - { name: socket, mountPath: /var/run/postgresql }
      volumes:
        - { name: start, configMap: { name: orders-start } }
        - { name: socket, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
