# Refreshes the admin token for Cloud SQL. Apply it with secret.yaml. See examples/admin-token/README.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-admin-token
  namespace: db
  annotations:
    iam.gke.io/gcp-service-account: mintonce@my-project.iam.gserviceaccount.com
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: orders-admin-token, namespace: db }
spec:
  # The metadata server returns a cached token until four or five minutes before it expires.
  schedule: "* * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 120 # a stuck Job must not block the next one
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
              image: gcr.io/google.com/cloudsdktool/google-cloud-cli:stable
              workingDir: /tmp
              env:
                - { name: HOME, value: /tmp }
              command: [sh, -euc]
              args:
                - |
                  token=$(gcloud sql generate-login-token)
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
