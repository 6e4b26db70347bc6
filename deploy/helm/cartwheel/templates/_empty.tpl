{{/*
Helm deletes a value that the user leaves empty, as in `affinity:`, together with its default. These
stand in for such values. Each template includes "cartwheel.fillEmpty" before it reads one.
*/}}
{{- define "cartwheel.emptyValues" }}
zones: []
left: []
seeds: []
image: {tag: ""}
imagePullSecrets: []
resources: {}
storage: {className: ""}
users: {}
tls: {secret: "", clientCertificates: false}
config: {}
prometheus: {labels: {}}
backup: {command: "", env: {}, resources: {}, podLabels: {}, podAnnotations: {}, follow: {}}
nodeSelector: {}
tolerations: []
affinity: {}
commonLabels: {}
podLabels: {}
podAnnotations: {}
serviceAccount: {create: false, annotations: {}, automount: false}
service: {type: ClusterIP, annotations: {}}
networkPolicy: {sites: []}
{{- end }}

{{- define "cartwheel.fillEmpty" }}
{{- include "cartwheel.fill" (list .Values (include "cartwheel.emptyValues" . | fromYaml)) }}
{{- end }}

{{/* Takes two maps, and copies into the first what it lacks of the second. */}}
{{- define "cartwheel.fill" }}
{{- $values := first . }}
{{- range $name, $empty := last . }}
  {{- if kindIs "invalid" (index $values $name) }}
    {{- $_ := set $values $name $empty }}
  {{- else if kindIs "map" $empty }}
    {{- include "cartwheel.fill" (list (index $values $name) $empty) }}
  {{- end }}
{{- end }}
{{- end }}
