{{- include "cartwheel.fillEmpty" . }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "cartwheel.serviceAccount" . | quote }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
automountServiceAccountToken: {{ .Values.serviceAccount.automount }}
{{- end }}
