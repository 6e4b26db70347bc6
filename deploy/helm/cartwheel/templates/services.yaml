{{- include "cartwheel.fillEmpty" . }}
# The nodes find each other here. None is ready before they have.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cartwheel.name" . }}-nodes
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "cartwheel.nodeLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379}
    - {name: bus, port: 16379}
    - {name: http, port: 8001}
    {{- with include "cartwheel.sentinelPort" . }}
    - {name: sentinel, port: {{ . }}}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cartwheel.name" . }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ quote .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "cartwheel.nodeLabels" . | nindent 4 }}
  ports:
    - name: redis
      port: 6379
      {{- with .Values.service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
    {{- with include "cartwheel.sentinelPort" . }}
    - {name: sentinel, port: {{ . }}}
    {{- end }}
    {{- range .Values.service.extraPorts }}
    - {{ toJson . }}
    {{- end }}
