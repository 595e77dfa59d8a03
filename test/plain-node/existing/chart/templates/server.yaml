apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }} }
spec:
  selector: { app: {{ .Release.Name }} }
  ports:
    - { port: 80, targetPort: 8000 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ .Release.Name }} }
spec:
  selector:
    matchLabels: { app: {{ .Release.Name }} }
  template:
    metadata:
      labels: { app: {{ .Release.Name }} }
      annotations: { migration: {{ .Values.migration | quote }} }
    spec:
      containers:
        - name: django
          {{- include "notes.container" . | nindent 10 }}
          command:
            [python3, -m, gunicorn, --bind=:8000, --timeout=0, "django.core.wsgi:get_wsgi_application()"]
          readinessProbe:
            httpGet: { path: /ready, port: 8000 }
            periodSeconds: 1
            timeoutSeconds: 60
          # An old pod keeps answering until the Service has stopped sending it requests.
          lifecycle:
            preStop:
              sleep: { seconds: 10 }
      {{- include "notes.volumes" . | nindent 6 }}
