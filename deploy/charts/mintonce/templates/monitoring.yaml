{{- /* Selects objects from the kustomize output for deploy/monitoring. After --reuse-values, any key may be missing. */}}
{{- $monitoring := .Values.monitoring | default dict }}
{{- $installed := dict "logins" (.Values.logins | default dict).enabled "operator" (.Values.operator | default dict).enabled }}
{{- $switches := dict "Service" "serviceMonitor" "ServiceMonitor" "serviceMonitor" "PrometheusRule" "alerts" "ConfigMap" "dashboard" }}

{{- range .Files.Get "manifests/monitoring.yaml" | splitList "\n---\n" }}
{{- with fromYaml . }}
  {{- $switch := get $switches .kind }}
  {{- $program := .metadata.name | trimPrefix "mintonce-" | trimSuffix "-metrics" }}
  {{- if and (get $monitoring $switch) (or (not (hasKey $installed $program)) (get $installed $program)) }}
    {{- if hasSuffix "knative" $.Values.variant }}
      {{- fail (printf "the variant %s scales to zero and serves no metrics: remove monitoring.%s, or choose a variant without Knative" $.Values.variant $switch) }}
    {{- end }}
    {{- if eq .kind "ServiceMonitor" "PrometheusRule" }}
      {{- $_ := mergeOverwrite .metadata.labels ($monitoring.labels | default dict) }}
    {{- end }}
---
{{ toYaml . }}
  {{- end }}
{{- end }}
{{- end }}
