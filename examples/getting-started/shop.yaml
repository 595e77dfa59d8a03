apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: { name: orders, namespace: shop }
spec:
  credentials:
    namespace: db
    names: [orders.web-a, orders.web-b]
  secret:
    caFile: /etc/database/ca.crt # where the pods mount the server's CA
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  namespace: shop
spec:
  replicas: 2
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
    spec:
      terminationGracePeriodSeconds: 3
      containers:
        # A stand-in for your application. It logs in twice a second, including while its pod is terminating.
        - name: orders
          image: docker.io/library/postgres:18
          command: [sh, -c]
          args:
            - while :; do psql "$DATABASE_URL" -Atc "select session_user, user" && touch /tmp/ready; sleep 0.5; done
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: { name: orders, key: uri }
          readinessProbe:
            exec: { command: [test, -e, /tmp/ready] }
            periodSeconds: 1
          volumeMounts:
            - { name: database, mountPath: /etc/database, readOnly: true }
      volumes:
        - name: database
          secret:
            secretName: orders
            items: [{ key: ca.crt, path: ca.crt }]
