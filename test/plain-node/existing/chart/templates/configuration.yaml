apiVersion: v1
kind: Secret
metadata: { name: {{ .Release.Name }} }
data:
  db-password: {{ .Values.database.password | b64enc }}
  signing-key: {{ b64enc "this application signs nothing" }}
---
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ .Release.Name }} }
data:
  production.py: |
    from os import environ
    from pathlib import Path

    from settings import *

    SECRET_KEY = Path("/etc/secrets/signing-key").read_text()
    DATABASES["default"] = {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": environ["DB_HOST"],
        "NAME": environ["DB_NAME"],
        "USER": environ["DB_USER"],
        "PASSWORD": Path(environ["DB_PASSWORD_FILE"]).read_text(),
    }
