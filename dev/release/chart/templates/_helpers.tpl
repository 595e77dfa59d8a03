{{/* Each helper takes a list of an object and its values, changes the object in place, and prints nothing. */}}

{{- define "mintonce.pod" }}
  {{- $pod := first . }}
  {{- $values := last . }}
  {{- range $field, $value := pick $values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
    {{- if $value }}{{ $_ := set $pod $field $value }}{{ end }}
  {{- end }}

  {{- $container := first $pod.containers }}
  {{- with $values.image }}{{ $_ := set $container "image" . }}{{ end }}
  {{- $env := list }}
  {{- range $container.env }}
    {{- if not (hasKey $values.env .name) }}{{ $env = append $env . }}{{ end }}
  {{- end }}
  {{- range $name, $value := $values.env }}
    {{- $env = append $env (dict "name" $name "value" $value) }}
  {{- end }}
  {{- with $env }}{{ $_ := set $container "env" . }}{{ end }}
{{- end }}

{{- define "mintonce.webhook" }}
  {{- $webhook := first . }}
  {{- $values := last . }}
  {{- $_ := set $webhook "timeoutSeconds" $values.timeoutSeconds }}
  {{- if hasPrefix "values." $webhook.name }}{{ $_ := set $webhook "failurePolicy" $values.failurePolicy }}{{ end }}
  {{- with $values.kinds }}{{ $_ := set (first $webhook.objectSelector.matchExpressions) "values" . }}{{ end }}
{{- end }}
