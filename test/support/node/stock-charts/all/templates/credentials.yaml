{{- include "choosePasswords" . }}
{{- $name := printf "%s-credentials" .Release.Name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  # On Cozystack, a webhook sets this label on each Secret that the definition selects.
  labels: {internal.cozystack.io/tenantresource: "true"}
stringData: {{ toJson .Values._passwords }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ .Release.Namespace }}, namespace: {{ .Release.Namespace }}}
  {{- range list "use" "admin" "super-admin" }}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: {{ $.Release.Namespace }}-{{ . }}}
  {{- end }}
