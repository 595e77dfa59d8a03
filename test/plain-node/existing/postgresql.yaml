# PostgreSQL with the names and the Secret that Bitnami's chart makes for the release "shop". It has no TLS.
apiVersion: v1
kind: Namespace
metadata: { name: db }
---
apiVersion: v1
kind: Secret
metadata: { name: shop-postgresql, namespace: db }
stringData:
  postgres-password: superuser-by-hand
  password: django-by-hand
---
apiVersion: v1
kind: Service
metadata: { name: shop-postgresql, namespace: db }
spec:
  clusterIP: None # behind a cluster IP, the test node hides the addresses of clients
  selector: { app.kubernetes.io/name: postgresql }
  ports:
    - { name: tcp-postgresql, port: 5432, targetPort: tcp-postgresql }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: shop-postgresql, namespace: db }
spec:
  serviceName: shop-postgresql
  selector:
    matchLabels: { app.kubernetes.io/name: postgresql }
  template:
    metadata:
      labels: { app.kubernetes.io/name: postgresql }
    spec:
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 }
      containers:
        - name: postgresql
          image: docker.io/library/postgres:18
          args: [docker-entrypoint.sh, postgres]
          ports:
            - { name: tcp-postgresql, containerPort: 5432 }
          env:
            - { name: POSTGRES_USER, value: app }
            - { name: POSTGRES_DATABASE, value: shop }
            - { name: POSTGRES_INITDB_ARGS, value: --auth-host=scram-sha-256 --no-sync }
            - name: POSTGRES_PASSWORD
              valueFrom:
                secretKeyRef: { name: shop-postgresql, key: postgres-password }
          readinessProbe:
            exec: { command: [pg_isready, -h, 127.0.0.1] }
            periodSeconds: 2
            timeoutSeconds: 30
          volumeMounts:
            - { name: data, mountPath: /var/lib/postgresql }
      volumes:
        - { name: data, emptyDir: {} }
