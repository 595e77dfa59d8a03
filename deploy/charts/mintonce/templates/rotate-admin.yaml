{{- /* Makes one copy of deploy/rotate-admin for each entry. */}}
{{- $operator := .Values.operator }}
{{- if and $operator.rotateAdmin (not $operator.enabled) }}
  {{- fail "operator.rotateAdmin needs operator.enabled=true" }}
{{- end }}

{{- range $entry := $operator.rotateAdmin }}
{{- $name := print "mintonce-rotate-admin-" $entry.accountSet }}
{{- /* The name of a CronJob has at most 52 characters. */}}
{{- if gt (len $name) 52 }}{{ $name = print (trunc 44 $name) (sha256sum $name | trunc 8) }}{{ end }}

{{- range $.Files.Get "manifests/rotate-admin.yaml" | replace "mintonce-rotate-admin" $name | splitList "\n---\n" }}
{{- with fromYaml . }}
  {{- $_ := set .metadata "namespace" $entry.namespace }}
  {{- range .subjects }}{{ $_ := set . "namespace" $entry.namespace }}{{ end }}
  {{- if eq .kind "Role" }}
    {{- $_ := set (first .rules) "resourceNames" (list $entry.adminSecret) }}
    {{- if $entry.caSecret }}
      {{- $rule := dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" (list $entry.caSecret) "verbs" (list "get") }}
      {{- $_ := set . "rules" (append .rules $rule) }}
    {{- end }}
  {{- end }}
  {{- if eq .kind "CronJob" }}
    {{- $_ := set .spec "schedule" ($entry.schedule | default .spec.schedule) }}
    {{- include "mintonce.podTemplate" (list .spec.jobTemplate.spec.template $.Values $operator) }}
    {{- $pod := .spec.jobTemplate.spec.template.spec }}
    {{- include "mintonce.pod" (list $pod (set (omit $.Values "env") "env" dict)) }}
    {{- $flags := $entry.allowSuperuser | default false | ternary (list "--allow-superuser") list }}
    {{- $_ := set (first $pod.containers) "args" (prepend $flags $entry.accountSet) }}
  {{- end }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- end }}
