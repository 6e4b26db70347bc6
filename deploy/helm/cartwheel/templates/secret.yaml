{{- include "cartwheel.fillEmpty" . }}
{{- if not .Values.existingSecret }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "cartwheel.name" .) | dig "data" dict }}
{{- $keys := list "cluster-secret" "password" }}
{{- range $name, $_ := .Values.users }}{{ $keys = append $keys (print "user-" $name) }}{{ end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "cartwheel.name" . }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  # The volumes outlive the release, and hold the ring's users.
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- range $keys }}
  {{ . }}: {{ get $installed . | default (randAlphaNum 40 | b64enc) | quote }}
  {{- end }}
{{- end }}
