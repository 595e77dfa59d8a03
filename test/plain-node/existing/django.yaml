# The application in test/support/node/django, as it ran before mintonce.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: Secret
metadata: { name: web, namespace: shop }
stringData:
  DATABASE_URL: postgres://app:django-by-hand@shop-postgresql.db.svc.cluster.local:5432/shop
  SECRET_KEY: signing-key-by-hand
---
apiVersion: v1
kind: ConfigMap
metadata: { name: web-settings, namespace: shop }
data:
  production.py: |
    from settings import *

    DATABASES["default"]["CONN_MAX_AGE"] = None  # a worker keeps its session
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: shop }
spec:
  selector: { app: web }
  ports:
    - { port: 80, targetPort: 8000 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
    spec:
      initContainers:
        - name: migrate
          image: dev.local/django:1
          command: [python3, -m, django, migrate]
          envFrom:
            - secretRef: { name: web }
      containers:
        - name: django
          image: dev.local/django:1
          command:
            [python3, -m, gunicorn, --bind=:8000, --timeout=0, "django.core.wsgi:get_wsgi_application()"]
          envFrom:
            - secretRef: { name: web }
          env:
            - { name: PYTHONPATH, value: /etc/web }
            - { name: DJANGO_SETTINGS_MODULE, value: production }
          volumeMounts:
            - { name: settings, mountPath: /etc/web, readOnly: true }
          readinessProbe:
            httpGet: { path: /ready, port: 8000 }
            periodSeconds: 1
            timeoutSeconds: 60
          # An old pod keeps answering until the Service has stopped sending it requests.
          lifecycle:
            preStop:
              sleep: { seconds: 10 }
      volumes:
        - { name: settings, configMap: { name: web-settings } }
