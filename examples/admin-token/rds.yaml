# Refreshes the admin token for Amazon RDS and Aurora. Apply it with secret.yaml. See examples/admin-token/README.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-admin-token
  namespace: db
  annotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/orders-admin-token
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: orders-admin-token, namespace: db }
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 240 # a stuck Job must not block the next one
      template:
        spec:
          serviceAccountName: orders-admin-token
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile: { type: RuntimeDefault }
          initContainers:
            - name: fetch
              image: public.ecr.aws/aws-cli/aws-cli:latest
              workingDir: /tmp
              env:
                - { name: HOME, value: /tmp }
                - { name: DB_HOST, value: orders.abcdefghijkl.eu-west-1.rds.amazonaws.com }
                - { name: DB_PORT, value: "5432" }
                - { name: DB_USER, value: mintonce }
                - { name: DB_REGION, value: eu-west-1 }
              command: [sh, -euc]
              args:
                - |
                  token=$(aws rds generate-db-auth-token \
                    --hostname "$DB_HOST" --port "$DB_PORT" --username "$DB_USER" --region "$DB_REGION")
                  [ -n "$token" ] || { echo 'The CLI returned an empty token.' >&2; exit 1; }
                  # printf is built into the shell, so the token appears on no command line.
                  printf '{"data":{"password":"%s"}}' "$(printf %s "$token" | base64 | tr -d '\n')" > patch.json
              securityContext: &restricted
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts: &mounts
                - { name: tmp, mountPath: /tmp }
          containers:
            - name: store
              image: registry.k8s.io/kubectl:v1.34.3
              workingDir: /tmp
              args: [patch, secret, orders-admin, --namespace=db, --type=merge, --patch-file=patch.json]
              securityContext: *restricted
              volumeMounts: *mounts
          volumes:
            - name: tmp
              emptyDir: { medium: Memory }
