# The application in test/support/node/django, for the Login of examples/account-sets/cloudnative-pg-18.yaml.
apiVersion: v1
kind: Service
metadata: { name: billing, namespace: shop }
spec:
  selector: { app: billing }
  ports:
    - { port: 80, targetPort: 8000 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: billing, namespace: shop }
spec:
  selector:
    matchLabels: { app: billing }
  template:
    metadata:
      labels: { app: billing }
    spec:
      initContainers:
        - name: migrate
          image: dev.local/django:1
          command: [python3, -m, django, migrate, notes, "0001"]
          env: &env
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: { name: billing, key: uri }
          volumeMounts: &mounts
            - { name: database, mountPath: /etc/database, readOnly: true }
      containers:
        - name: django
          image: dev.local/django:1
          command:
            [python3, -m, gunicorn, --bind=:8000, --timeout=0, "django.core.wsgi:get_wsgi_application()"]
          env: *env
          volumeMounts: *mounts
          readinessProbe:
            httpGet: { path: /ready, port: 8000 }
            periodSeconds: 2
            timeoutSeconds: 60
          # An old pod keeps answering until the Service has stopped sending it requests.
          lifecycle:
            preStop:
              sleep: { seconds: 15 }
      volumes:
        - name: database
          secret:
            secretName: billing
            items: [{ key: ca.crt, path: ca.crt }]
