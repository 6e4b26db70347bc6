{{- include "cartwheel.fillEmpty" . }}
{{- if .Values.networkPolicy.enabled }}
{{- $own := dict "podSelector" (dict "matchLabels" (include "cartwheel.ringLabels" . | fromYaml)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "cartwheel.name" . }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "cartwheel.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: {{ prepend .Values.networkPolicy.sites $own | toJson }}
      ports: [{port: 6379}, {port: 16379}, {port: 8001}]
    {{- /* A rule with an empty list would admit everybody. */}}
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports: [{port: 6379}, {port: 8001}]
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - from: {{ toJson . }}
      ports: [{port: 8001}]
    {{- end }}
{{- end }}
