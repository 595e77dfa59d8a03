{{- /*
Runs files/check-roles.sql before CloudNativePG sees the new roles. Only an upgrade that adds a role or grants createRole
is checked. Other upgrades, such as one that enlarges a full volume, must work while the database is down.
*/}}
{{- $cluster := lookup "postgresql.cnpg.io/v1" "Cluster" .Release.Namespace .Release.Name }}
{{- $managed := dict }}
{{- range dig "spec" "managed" "roles" list $cluster }}
{{- $_ := set $managed .name . }}
{{- end }}
{{- $roles := include "fork.managedRoles" . | fromYamlArray }}
{{- $needsCheck := false }}
{{- range $roles }}
{{- if or (not (hasKey $managed .name)) (and .createrole (not (dig .name "createrole" false $managed))) }}
{{- $needsCheck = true }}
{{- end }}
{{- end }}
{{- if and $cluster $needsCheck (not .Values.bootstrap.enabled) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-roles
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  check-roles.sql: {{ .Files.Get "files/check-roles.sql" | quote }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-roles
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 26
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: psql
          image: {{ quote $cluster.spec.imageName }}
          command: [psql, --no-psqlrc, --no-password, --file=/scripts/check-roles.sql]
          # Encoded, because the kubelet would expand $(PGPASSWORD) in a name that a tenant has chosen.
          args: ["--set=roles={{ toJson $roles | b64enc }}"]
          env:
            - {name: PGHOST, value: {{ .Release.Name }}-rw}
            - {name: PGDATABASE, value: postgres}
            - {name: PGUSER, value: postgres}
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef: {name: {{ .Release.Name }}-superuser, key: password}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {cpu: 500m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: scripts, mountPath: /scripts}
      volumes:
        - name: scripts
          configMap: {name: {{ .Release.Name }}-roles}
{{- end }}
