# A PostgreSQL server without any operator. It stands for yours: one pod, no backups. See docs/account-sets.md.
apiVersion: v1
kind: Namespace
metadata:
  name: db
---
# The password of the operator's login is minted too, so that no manifest holds one. This account and this Login make
# the Secret orders-admin. The server and the operator both wait for it.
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
  settleSeconds: 0 # the server takes the password from the Login's Secret, so there is nothing to wait for
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: orders-start
  namespace: db
data:
  # The database, the role that owns it, a role for readers, and the least login of docs/account-sets-login.md.
  # One statement on each line.
  first-start.sql: |
    CREATE ROLE app NOLOGIN;
    CREATE ROLE app_read NOLOGIN;
    CREATE DATABASE app OWNER app;
    CREATE ROLE mintonce LOGIN CREATEROLE;
    GRANT pg_signal_backend, pg_read_all_stats TO mintonce;
    GRANT app, app_read TO mintonce WITH ADMIN OPTION;
  # Runs in the database app. The role app_read can then read all that app creates there, and nothing in other databases.
  readers.sql: |
    ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT USAGE ON SCHEMAS TO app_read;
    ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT SELECT ON TABLES TO app_read;
  start.sh: |
    set -eu
    run_sql() { postgres --single -D "$1" -c exit_on_error=on -c log_min_error_statement=panic "$2" >/dev/null; }

    # The folder gets its name last, so that an interrupted first start begins again.
    if [ ! -d "$PGDATA" ]; then
      rm -rf "$PGDATA.new"
      # The superuser has no password. Use it with: kubectl exec orders-0 -- psql -U postgres
      initdb -D "$PGDATA.new" -U postgres --auth-local=trust --auth-host=scram-sha-256
      echo 'hostssl all all all scram-sha-256' >> "$PGDATA.new/pg_hba.conf"
      run_sql "$PGDATA.new" postgres < /start/first-start.sql
      run_sql "$PGDATA.new" app < /start/readers.sql
      mv "$PGDATA.new" "$PGDATA"
    fi
    chmod 700 "$PGDATA"
    echo "ALTER ROLE mintonce PASSWORD '$ADMIN_PASSWORD'" | run_sql "$PGDATA" postgres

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
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 } # the image's user postgres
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
            preStop: # after SIGTERM, PostgreSQL would wait for its clients to leave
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
