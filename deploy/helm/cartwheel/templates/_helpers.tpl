{{/* The name of the clients' service. All other names begin with it. */}}
{{- define "cartwheel.name" -}}
{{ .Release.Name }}{{ if not (contains "cartwheel" .Release.Name) }}-cartwheel{{ end }}
{{- end }}

{{/* What follows a pod's name in its host name. */}}
{{- define "cartwheel.domain" -}}
{{ include "cartwheel.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "cartwheel.secret" -}}
{{ .Values.existingSecret | default (include "cartwheel.name" .) }}
{{- end }}

{{- define "cartwheel.labels" -}}
app.kubernetes.io/name: cartwheel
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* These select the nodes, and not the pods of backups. */}}
{{- define "cartwheel.nodeLabels" -}}
{{ include "cartwheel.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "cartwheel.nodesPerZone" -}}
{{ div .Values.nodes (max 1 (len .Values.zones)) }}
{{- end }}

{{/* The names of all pods, separated by blanks: the first of each zone, then the second, and so on. */}}
{{- define "cartwheel.pods" -}}
{{- $pods := list }}
{{- range $ordinal := until (include "cartwheel.nodesPerZone" . | int) }}
  {{- range $zone := $.Values.zones | default (list "") | sortAlpha }}
    {{- $pods = append $pods (list (include "cartwheel.name" $) $zone (toString $ordinal) | compact | join "-") }}
  {{- end }}
{{- end }}
{{- join " " $pods }}
{{- end }}

{{/*
Not empty if each of several zones has one node. The StatefulSets would then replace all pods at the
same moment, and the preStop hook lets a whole ring stop.
*/}}
{{- define "cartwheel.restartsByHand" -}}
{{ if eq (len .Values.zones) (int .Values.nodes) }}yes{{ end }}
{{- end }}

{{/* A value as text. YAML reads `yes` as true, and Helm prints 1000000 as 1e+06. */}}
{{- define "cartwheel.text" -}}
{{ if kindIs "bool" . }}{{ ternary "yes" "no" . }}{{ else if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A string for a container's command or variable, in which Kubernetes must expand nothing. */}}
{{- define "cartwheel.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{/* The part of a pod's spec that nodes and backups share. */}}
{{- define "cartwheel.podBasics" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "cartwheel.containerBasics" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The variable from which cartwheelctl takes the password. */}}
{{- define "cartwheel.password" -}}
name: REDISCLI_AUTH
valueFrom:
  secretKeyRef: {name: {{ include "cartwheel.secret" . | quote }}, key: password}
{{- end }}

{{/* The flags with which cartwheelctl reaches a node from a pod, separated by blanks. */}}
{{- define "cartwheel.tlsFlags" -}}
{{- if .Values.tls.secret }}--tls --cacert /run/secrets/tls/ca.crt{{ end }}
{{- if .Values.tls.clientCertificates }} --cert /run/secrets/tls/tls.crt --key /run/secrets/tls/tls.key{{ end }}
{{- end }}
