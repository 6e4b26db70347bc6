{{- range list "Size" "Config" "Users" "Jobs" "Upgrade" }}
  {{- include (print "cartwheel.check" .) $ }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "cartwheel.name" . }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  annotations:
    cartwheel/profile: {{ .Values.profile }}
    cartwheel/pods: {{ include "cartwheel.pods" . }}
data: {{- include "cartwheel.files" . | nindent 2 }}
