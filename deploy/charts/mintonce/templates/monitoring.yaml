{{- /* Selects objects from the kustomize output for deploy/monitoring or knative/monitoring. */}}
{{- $monitoring := .Values.monitoring }}
{{- $installed := dict "logins" .Values.logins.enabled "operator" .Values.operator.enabled }}
{{- $switches := dict "Service" "serviceMonitor" "ServiceMonitor" "serviceMonitor" "PrometheusRule" "alerts" "ConfigMap" "dashboard" }}
{{- $manifests := .Files.Get (hasSuffix "knative" .Values.variant | ternary "manifests/monitoring-knative.yaml" "manifests/monitoring.yaml") }}

{{- range splitList "\n---\n" $manifests }}
{{- with fromYaml . }}
  {{- $switch := get $switches .kind }}
  {{- $program := .metadata.name | trimPrefix "mintonce-" | trimSuffix "-metrics" }}
  {{- if and (get $monitoring $switch) (or (not (hasKey $installed $program)) (get $installed $program)) }}
    {{- if eq .kind "ServiceMonitor" "PrometheusRule" }}
      {{- $_ := mergeOverwrite .metadata.labels ($monitoring.labels | default dict) }}
    {{- end }}
---
{{ toYaml . }}
  {{- end }}
{{- end }}
{{- end }}
