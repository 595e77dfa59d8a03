{{- /*
The password of root, which belongs to the platform. No Role and no definition may show this Secret to tenants.
Its other keys are the passwords that an older chart has generated. They stay until `mintonce convert job` deletes them.
*/}}
{{- $name := printf "%s-credentials" .Release.Name }}
{{- $passwords := dig "data" dict (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- if not $passwords.root }}
{{- $_ := set $passwords "root" (randAlphaNum 32 | b64enc) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    internal.cozystack.io/tenantresource: "false"   # omitting the label would not remove it
data: {{ toJson $passwords }}
