{{- include "cartwheel.fillEmpty" . }}
{{- if .Values.networkPolicy.enabled }}
{{- $own := dict "podSelector" (dict "matchLabels" (include "cartwheel.ringLabels" . | fromYaml)) }}
{{- $ports := list (dict "port" 6379) (dict "port" 8001) }}
{{- with include "cartwheel.sentinelPort" . }}{{ $ports = dict "port" (int .) | append $ports }}{{ end }}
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
      ports: {{ dict "port" 16379 | append $ports | toJson }}
    {{- /* A rule with an empty list would admit everybody. */}}
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports: {{ toJson $ports }}
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - from: {{ toJson . }}
      ports: [{port: 8001}]
    {{- end }}
    {{- range .Values.networkPolicy.extraIngress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
