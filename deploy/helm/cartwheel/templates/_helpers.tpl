{{/* Under a dependency's alias, that is the chart's name. */}}
{{- define "cartwheel.appName" -}}
{{ .Values.nameOverride | default .Chart.Name | include "cartwheel.asName" }}
{{- end }}

{{/* An alias or a zone as a part of an object's name. */}}
{{- define "cartwheel.asName" -}}
{{ regexReplaceAll "[_.]" (toString . | lower) "-" }}
{{- end }}

{{/*
The name of the clients' service. All other names begin with it. An alias always counts, because a
release's name may contain two of them.
*/}}
{{- define "cartwheel.name" -}}
{{- $app := include "cartwheel.appName" . }}
{{- $repeats := and (contains $app .Release.Name) (or .Values.nameOverride (eq $app "cartwheel")) }}
{{- .Values.fullnameOverride | default (empty $repeats | ternary (print .Release.Name "-" $app) .Release.Name) }}
{{- end }}

{{/* What follows a pod's name in its host name. */}}
{{- define "cartwheel.domain" -}}
{{ .Values.domain | default (printf "%s-nodes.%s.svc" (include "cartwheel.name" .) .Release.Namespace) }}
{{- end }}

{{- define "cartwheel.secret" -}}
{{ .Values.existingSecret | default (include "cartwheel.name" .) }}
{{- end }}

{{- define "cartwheel.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "cartwheel.name" .) "" .Values.serviceAccount.create) }}
{{- end }}

{{/* These select all pods of the ring. A StatefulSet's selector cannot change. */}}
{{- define "cartwheel.ringLabels" -}}
app.kubernetes.io/name: {{ include "cartwheel.appName" . | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* These select the nodes, and not the pods of backups. */}}
{{- define "cartwheel.nodeLabels" -}}
{{ include "cartwheel.ringLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "cartwheel.labels" -}}
{{ merge (include "cartwheel.ringLabels" . | fromYaml) .Values.commonLabels | toYaml }}
{{- end }}

{{- define "cartwheel.nodesPerZone" -}}
{{ div .Values.nodes (max 1 (len .Values.zones)) }}
{{- end }}

{{/* The names of all pods, separated by blanks: the first of each zone, then the second, and so on. */}}
{{- define "cartwheel.pods" -}}
{{- $pods := list }}
{{- range $ordinal := until (include "cartwheel.nodesPerZone" . | int) }}
  {{- range $zone := $.Values.zones | default (list "") | sortAlpha }}
    {{- $pods = append $pods (list (include "cartwheel.name" $) (include "cartwheel.asName" $zone) (toString $ordinal) | compact | join "-") }}
  {{- end }}
{{- end }}
{{- join " " $pods }}
{{- end }}

{{/*
Not empty if each of several zones has one node. The StatefulSets would then replace all pods at the
same moment, and the preStop hook lets a whole ring stop.
*/}}
{{- define "cartwheel.restartsByHand" -}}
{{ if eq (len .Values.zones) (int .Values.nodes) | and (gt (int .Values.nodes) 1) }}yes{{ end }}
{{- end }}

{{/* A value as text. YAML reads `yes` as true, and Helm prints 1000000 as 1e+06. */}}
{{- define "cartwheel.text" -}}
{{ if kindIs "bool" . }}{{ ternary "yes" "no" . }}{{ else if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A string for a container's command or variable, in which Kubernetes must expand nothing. */}}
{{- define "cartwheel.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{- define "cartwheel.image" -}}
{{ .Values.image.repository }}:{{ include "cartwheel.text" .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* Empty if the nodes have none. The node ignores the case of an option's name. */}}
{{- define "cartwheel.sentinelPort" -}}
{{ range $name, $value := .Values.config }}{{ if and (eq (lower $name) "sentinel-port") (int $value) }}{{ int $value }}{{ end }}{{ end }}
{{- end }}

{{- define "cartwheel.storageSize" -}}
{{ .Values.storage.size | default (ternary "1Gi" "20Gi" (eq .Values.profile "cache")) | include "cartwheel.text" }}
{{- end }}

{{/* The user's affinity, and one node for each machine. */}}
{{- define "cartwheel.affinity" -}}
{{- $affinity := deepCopy .Values.affinity }}
{{- if .Values.oneNodePerMachine }}
  {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $nodes := dict "matchLabels" (include "cartwheel.nodeLabels" . | fromYaml) }}
  {{- $apart := $affinity.podAntiAffinity | default dict }}
  {{- $terms := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $nodes | append (get $apart $required | default list) }}
  {{- $_ := set $apart $required $terms | set $affinity "podAntiAffinity" }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{/* "" removes a field. Helm ignores a null for that in the values.yaml of a parent chart. */}}
{{- define "cartwheel.givenFields" -}}
{{- $given := dict }}
{{- range $name, $value := . }}
  {{- if not (has (toJson $value) (list `""` "null")) }}{{ $_ := set $given $name $value }}{{ end }}
{{- end }}
{{- toJson $given }}
{{- end }}

{{/* The part of a pod's spec that nodes and backups share. */}}
{{- define "cartwheel.podBasics" -}}
{{- with include "cartwheel.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{ end -}}
automountServiceAccountToken: {{ .Values.serviceAccount.automount }}
enableServiceLinks: false
securityContext: {{ .Values.podSecurityContext | default dict | include "cartwheel.givenFields" }}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{/* The metadata of a backup's pod. Takes the chart's context, and the pod's component. */}}
{{- define "cartwheel.backupMetadata" -}}
{{- $values := (first .).Values }}
{{- $own := set (include "cartwheel.ringLabels" (first .) | fromYaml) "app.kubernetes.io/component" (last .) -}}
labels: {{ mergeOverwrite dict $values.commonLabels $values.podLabels $values.backup.podLabels $own | toJson }}
annotations: {{ mergeOverwrite dict $values.podAnnotations $values.backup.podAnnotations | toJson }}
{{- end }}

{{- define "cartwheel.containerBasics" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ .Values.securityContext | default dict | include "cartwheel.givenFields" }}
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

{{/* The first words of a backup's command. */}}
{{- define "cartwheel.backupCommand" -}}
- cartwheelctl
- -h
- {{ include "cartwheel.name" . }}.{{ .Release.Namespace }}.svc
{{- range include "cartwheel.tlsFlags" . | splitList " " | compact }}
- {{ . }}
{{- end }}
- backup
{{- end }}

{{/* A backup gets the nodes' private key only if it must show a certificate. */}}
{{- define "cartwheel.backupTlsVolume" -}}
{{- if .Values.tls.secret -}}
- name: tls
  secret:
    secretName: {{ quote .Values.tls.secret }}
    defaultMode: 288  # 0440
    {{- if not .Values.tls.clientCertificates }}
    items: [{key: ca.crt, path: ca.crt}]
    {{- end }}
{{- end }}
{{- end }}
