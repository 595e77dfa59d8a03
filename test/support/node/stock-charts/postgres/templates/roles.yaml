{{- /* The init job creates the users, and sets their passwords again after every upgrade. */}}
{{- include "choosePasswords" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: psql
          image: {{ quote .Values.image }}
          env:
            - {name: PGHOST, value: {{ .Release.Name }}-rw}
            - {name: PGUSER, value: postgres}
            - {name: PGCONNECT_TIMEOUT, value: "5"}
            - name: PGPASSWORD
              valueFrom: {secretKeyRef: {name: {{ .Release.Name }}-superuser, key: password}}
          command:
            - sh
            - -ec
            - |
              until psql -c 'SELECT 1'; do sleep 5; done
              {{- range $username, $password := .Values._passwords }}
              psql -c 'CREATE USER {{ $username }}' || true
              psql -c "ALTER USER {{ $username }} PASSWORD '{{ $password }}'"
              {{- end }}
