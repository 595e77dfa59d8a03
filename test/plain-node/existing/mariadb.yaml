# MariaDB with the names and the Secret that Bitnami's chart makes for the release "blog". It has no TLS.
apiVersion: v1
kind: Namespace
metadata: { name: db }
---
apiVersion: v1
kind: Secret
metadata: { name: blog-mariadb, namespace: db }
stringData:
  mariadb-root-password: root-by-hand
  mariadb-password: wordpress-by-hand
---
apiVersion: v1
kind: Service
metadata: { name: blog-mariadb, namespace: db }
spec:
  selector: { app.kubernetes.io/name: mariadb }
  ports:
    - { name: mysql, port: 3306, targetPort: mysql }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: blog-mariadb, namespace: db }
spec:
  serviceName: blog-mariadb
  selector:
    matchLabels: { app.kubernetes.io/name: mariadb }
  template:
    metadata:
      labels: { app.kubernetes.io/name: mariadb }
    spec:
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 }
      containers:
        - name: mariadb
          image: docker.io/library/mariadb:10.11
          ports:
            - { name: mysql, containerPort: 3306 }
          env:
            - { name: MARIADB_USER, value: wordpress }
            - { name: MARIADB_DATABASE, value: wordpress }
            - name: MARIADB_PASSWORD
              valueFrom:
                secretKeyRef: { name: blog-mariadb, key: mariadb-password }
            - name: MARIADB_ROOT_PASSWORD
              valueFrom:
                secretKeyRef: { name: blog-mariadb, key: mariadb-root-password }
          readinessProbe:
            tcpSocket: { port: mysql }
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/mysql }
      volumes:
        - { name: data, emptyDir: {} }
