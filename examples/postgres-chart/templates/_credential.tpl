{{- /* The name of a user's Credential, from a list of the release's name and the username. */ -}}
{{- define "credential" -}}
{{ first . }}.{{ regexReplaceAll "[^a-z0-9-]" (lower (last .)) "-" }}
{{- end }}
