{{- include "cartwheel.fillEmpty" . }}
{{- range list "Size" "Config" "Users" "Jobs" "Profile" "Installed" }}
  {{- include (print "cartwheel.check" .) $ }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "cartwheel.name" . }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  annotations:
    cartwheel/profile: {{ .Values.profile }}
data: {{- include "cartwheel.files" . | nindent 2 }}
