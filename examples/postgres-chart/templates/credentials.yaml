{{- /*
Only a conversion needs this file. Helm deletes what a chart no longer renders, so the chart keeps the Secret that an
older version has made, until `mintonce convert job` deletes it.
*/}}
{{- $name := printf "%s-credentials" .Release.Name }}
{{- $legacy := lookup "v1" "Secret" .Release.Namespace $name }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $legacy) .Release.Name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    internal.cozystack.io/tenantresource: "false"   # omitting the label would not remove it
data: {{ toJson $legacy.data }}
{{- end }}
