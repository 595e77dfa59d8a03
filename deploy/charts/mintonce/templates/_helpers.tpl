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

{{/* Takes a pod template, the chart's values, and the values of its controller, which take precedence. */}}
{{- define "mintonce.podTemplate" }}
  {{- $template := first . }}
  {{- $shared := index . 1 }}
  {{- $own := last . }}

  {{- /* Of the chart's pods, only those of the Knative Service have no component label. */}}
  {{- $selector := deepCopy $template.metadata.labels }}
  {{- if not (hasKey $selector "app.kubernetes.io/component") }}
    {{- $selector = dict "serving.knative.dev/service" "mintonce" }}
  {{- end }}

  {{- /* The chart's selectors use the first two. Kubernetes and Knative select their pods by the others. */}}
  {{- $reserved := `^(app\.kubernetes\.io/(name|component)|pod-template-hash|controller-uid|job-name|(batch\.kubernetes\.io|serving\.knative\.dev)/.*)$` }}
  {{- range $values := list $shared $own }}
    {{- range $key, $_ := $values.podLabels }}
      {{- if regexMatch $reserved $key }}
        {{- fail (printf "podLabels cannot set %s, because selectors depend on that label: remove it or use another key" $key) }}
      {{- end }}
    {{- end }}
    {{- range $field, $entries := dict "labels" $values.podLabels "annotations" $values.podAnnotations }}
      {{- range $key, $value := $entries }}
        {{- $_ := set $template.metadata $field (set (get $template.metadata $field | default dict) $key $value) }}
      {{- end }}
    {{- end }}
  {{- end }}

  {{- with $own.affinity | default $shared.affinity }}{{ $_ := set $template.spec "affinity" . }}{{ end }}
  {{- with $own.topologySpreadConstraints | default $shared.topologySpreadConstraints }}
    {{- /* The components share one list, and each must count its own pods. Without a selector, a constraint counts none. */}}
    {{- $constraints := deepCopy . }}
    {{- range $constraints }}
      {{- if not (hasKey . "labelSelector") }}{{ $_ := set . "labelSelector" (dict "matchLabels" $selector) }}{{ end }}
    {{- end }}
    {{- $_ := set $template.spec "topologySpreadConstraints" $constraints }}
  {{- end }}
{{- end }}

{{- define "mintonce.ui" }}
  {{- $container := first . }}
  {{- if (last .).ui.enabled }}
    {{- $_ := set $container "env" (append ($container.env | default list) (dict "name" "MINTONCE_UI" "value" "on")) }}
  {{- end }}
{{- end }}

{{- define "mintonce.webhook" }}
  {{- $webhook := first . }}
  {{- $values := last . }}
  {{- $_ := set $webhook "timeoutSeconds" $values.timeoutSeconds }}
  {{- if hasPrefix "values." $webhook.name }}{{ $_ := set $webhook "failurePolicy" $values.failurePolicy }}{{ end }}
  {{- with $values.kinds }}{{ $_ := set (first $webhook.objectSelector.matchExpressions) "values" . }}{{ end }}
{{- end }}

{{/* Does the same as deploy/port-10250 and deploy/host-network. */}}
{{- define "mintonce.network" }}
  {{- $deployment := first . }}
  {{- $values := last . }}
  {{- $pod := $deployment.template.spec }}
  {{- $container := first $pod.containers }}
  {{- $port := int $values.port }}
  {{- $numbers := dict "https" $port "admission" (eq $port 10250 | ternary 443 9443) "metrics" 9090 }}

  {{- if $values.hostNetwork }}
    {{- if eq $port 10250 }}{{ fail "hostNetwork=true needs another port than 10250: the kubelet listens there" }}{{ end }}
    {{- $_ := set $numbers "metrics" (int $values.env.MINTONCE_METRICS_PORT) }}
    {{- if and (or $values.monitoring.serviceMonitor $values.monitoring.alerts) (not $numbers.metrics) }}
      {{- fail "hostNetwork=true turns metrics off: set env.MINTONCE_METRICS_PORT to serve them on the node, or remove monitoring.serviceMonitor and monitoring.alerts" }}
    {{- end }}
    {{- $_ := merge $pod (dict "hostNetwork" true "dnsPolicy" "ClusterFirstWithHostNet") }}
    {{- $_ := set $deployment.strategy "rollingUpdate" (dict "maxSurge" 0 "maxUnavailable" 1) }}
  {{- end }}

  {{- $ports := list }}
  {{- range $container.ports }}
    {{- $number := get $numbers .name }}
    {{- if and (ne .name "https") (eq $number $port) }}{{ fail (printf "port=%d is the %s port: choose another" $port .name) }}{{ end }}
    {{- if $number }}{{ $ports = append $ports (set . "containerPort" $number) }}{{ end }}
    {{- if eq $number 443 }}
      {{- $_ := set $pod.securityContext "sysctls" (list (dict "name" "net.ipv4.ip_unprivileged_port_start" "value" "443")) }}
    {{- end }}
  {{- end }}
  {{- $_ := set $container "ports" $ports }}

  {{- $settings := dict "PORT" $port "MINTONCE_ADMISSION_PORT" $numbers.admission "MINTONCE_METRICS_PORT" $numbers.metrics }}
  {{- $env := list }}
  {{- range $container.env }}
    {{- if not (hasKey $settings .name) }}{{ $env = append $env . }}
    {{- else if get $settings .name }}{{ $env = append $env (set . "value" (get $settings .name | toString)) }}
    {{- end }}
  {{- end }}
  {{- $_ := set $container "env" $env }}
{{- end }}

{{/* Lets monitoring.namespaces read the metrics. */}}
{{- define "mintonce.scrapers" }}
  {{- $policy := first . }}
  {{- $monitoring := (last .).monitoring }}
  {{- if $policy.ingress }}
    {{- $rules := list }}
    {{- range $policy.ingress }}
      {{- if ne (first .ports).port "metrics" }}{{ $rules = append $rules . }}
      {{- else if $monitoring.namespaces }}
        {{- $_ := set (first (first .from).namespaceSelector.matchExpressions) "values" $monitoring.namespaces }}
        {{- $rules = append $rules . }}
      {{- end }}
    {{- end }}
    {{- $_ := set $policy "ingress" $rules }}
  {{- end }}
{{- end }}
