apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
      annotations: { build: {{ .Values.build | quote }} }
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: config
          image: docker.io/library/postgres:18
          command: [sh, -ec, 'echo "select session_user" > /work/query.sql']
          volumeMounts: [{ name: work, mountPath: /work }]
        - name: migrate
          image: docker.io/library/postgres:18
          command: [sh, -ec, 'psql -At < /work/query.sql > /work/result']
          env:
            - { name: PGHOST, value: shop-postgresql.db.svc.cluster.local }
            - { name: PGDATABASE, value: shop }
            - { name: PGUSER, value: app }
            - { name: PGPASSWORD, value: {{ .Values.password | quote }} }
          volumeMounts: [{ name: work, mountPath: /work }]
      containers:
        - name: main
          image: docker.io/library/postgres:18
          command: [sleep, infinity]
          volumeMounts: [{ name: work, mountPath: /work }]
      volumes:
        - { name: work, emptyDir: {} }
