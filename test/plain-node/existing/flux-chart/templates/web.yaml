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
          command: [sh, -ec, 'echo "select session_user" > /scratch/query.sql']
          volumeMounts: [{ name: scratch, mountPath: /scratch }]
        - name: migrate
          image: docker.io/library/postgres:18
          command: [sh, -ec, 'psql -At < /scratch/query.sql > /scratch/result']
          env:
            - { name: PGHOST, value: shop-postgresql.db.svc.cluster.local }
            - { name: PGDATABASE, value: shop }
            - { name: PGUSER, value: app }
            - { name: PGPASSWORD, value: {{ .Values.password | quote }} }
          volumeMounts: [{ name: scratch, mountPath: /scratch }]
      containers:
        - name: main
          image: docker.io/library/postgres:18
          command: [sleep, infinity]
          volumeMounts: [{ name: scratch, mountPath: /scratch }]
      volumes:
        - { name: scratch, emptyDir: {} }
