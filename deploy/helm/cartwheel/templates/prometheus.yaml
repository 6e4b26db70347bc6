{{- include "cartwheel.fillEmpty" . }}
{{- $name := include "cartwheel.name" . }}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- $labels := merge (include "cartwheel.ringLabels" . | fromYaml) .Values.prometheus.labels .Values.commonLabels }}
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
{{- $groups := (.Files.Get "shared/alerts.yml" | fromYaml).groups }}
{{- /* Each metric gets this ring's job, or the rules would also fire for other rings. */}}
{{- range $groups }}
  {{- range .rules }}
    {{- $bare := regexReplaceAll `\{job="cartwheel"\}|job="cartwheel",\s*` .expr "" }}
    {{- $scoped := regexReplaceAll `\b(up|cartwheel_\w+|redis_\w+)\b` $bare (printf "${1}{%s}" $selector) }}
    {{- $_ := replace "}{" ", " $scoped | set . "expr" }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
    # A pod without an address is no target, so CartwheelNodeDown does not see it.
    - name: cartwheel-pods
      rules:
        - alert: CartwheelPodsMissing
          expr: {{ int .Values.nodes }} - (count(up{ {{- $selector -}} }) or vector(0)) > 0
          for: 5m
          labels: {severity: critical, job: {{ quote $job }}, namespace: {{ quote .Release.Namespace }}}
          annotations:
            summary: Prometheus misses {{ "{{ $value }}" }} of the {{ int .Values.nodes }} pods of {{ $job }}.
            action: Ask `kubectl describe` why they do not run. If they do, check prometheus.labels.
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
    {{- if .Values.backup.follow.enabled }}
    # CartwheelFollowerLags sees only a follower that the nodes know.
    - name: cartwheel-follower
      rules:
        - alert: CartwheelFollowerMissing
          expr: absent(cartwheel_follower_lag_seconds{ {{- $selector }}, follower="backup /backup/appendonlydir"})
          for: 1h
          labels: {severity: warning, namespace: {{ quote .Release.Namespace }}}
          annotations:
            summary: No node of {{ $job }} knows its continuous backup.
            action: Read the log and the events of the Deployment {{ $name }}-follower.
    {{- end }}
{{- end }}
