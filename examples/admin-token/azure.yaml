# Refreshes the admin token for Azure Database for PostgreSQL and MySQL. Apply it with secret.yaml. See examples/admin-token/README.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-admin-token
  namespace: db
  annotations:
    azure.workload.identity/client-id: 00000000-0000-0000-0000-000000000000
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
        metadata:
          labels: { azure.workload.identity/use: "true" }
        spec:
          serviceAccountName: orders-admin-token
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile: { type: RuntimeDefault }
          initContainers:
            - name: fetch
              image: mcr.microsoft.com/azure-cli:latest
              workingDir: /tmp
              env:
                - { name: HOME, value: /tmp }
              command: [sh, -euc]
              args:
                - |
                  # With "@", az reads the value from the file.
                  az login --service-principal --username "$AZURE_CLIENT_ID" --tenant "$AZURE_TENANT_ID" \
                    --federated-token "@$AZURE_FEDERATED_TOKEN_FILE" --allow-no-subscriptions --output none
                  token=$(az account get-access-token --resource-type oss-rdbms --query accessToken --output tsv)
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
