{{- $name := include "cartwheel.name" . }}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- $labels := merge (include "cartwheel.labels" . | fromYaml) .Values.prometheus.labels }}
{{- if .Values.prometheus.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "cartwheel.nodeLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      # Each ring is one job. A pod keeps its name, but not its address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      {{- with .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
        ca:
          secret: {name: {{ quote . }}, key: ca.crt}
      {{- end }}
{{- end }}
{{- if .Values.prometheus.rules }}
{{- $selector := printf "job=%q" $job }}
{{- $groups := (.Files.Get "shared/alerts.yml" | replace "job=\"cartwheel\"" $selector | fromYaml).groups }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
    {{- if .Values.backup.command }}
    # CartwheelBackupOld begins with the first backup, but here one is due from the start.
    - name: cartwheel-backup
      rules:
        - alert: CartwheelBackupMissing
          expr: max by (job) (cartwheel_last_backup_timestamp_seconds{ {{- $selector -}} }) == 0
          for: 2d
          labels: {severity: warning}
          annotations:
            summary: No backup of {{ $job }} has succeeded.
            action: Read the logs of the jobs of the CronJob {{ $name }}-backup.
    {{- end }}
{{- end }}
