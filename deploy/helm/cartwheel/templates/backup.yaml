{{- include "cartwheel.fillEmpty" . }}
{{- if .Values.backup.command }}
{{- $name := include "cartwheel.name" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A job that hangs would keep all later ones from starting.
      activeDeadlineSeconds: {{ int .Values.backup.deadlineSeconds }}
      template:
        metadata:
          {{- include "cartwheel.backupMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "cartwheel.podBasics" . | nindent 10 }}
          restartPolicy: Never
          nodeSelector: {{ toJson .Values.nodeSelector }}
          affinity: {{ pick .Values.affinity "nodeAffinity" | toJson }}
          containers:
            - name: backup
              image: {{ quote .Values.backup.image }}
              {{- include "cartwheel.containerBasics" . | nindent 14 }}
              command:
                {{- include "cartwheel.backupCommand" . | nindent 16 }}
                - --to-command
                - {{ include "cartwheel.literal" .Values.backup.command }}
              env:
                - {{ include "cartwheel.password" . | nindent 18 | trim }}
                {{- range $variable, $value := merge (deepCopy .Values.backup.env) (dict "HOME" "/tmp") }}
                - name: {{ quote $variable }}
                  value: {{ kindIs "string" $value | ternary $value (toJson $value) | include "cartwheel.literal" }}
                {{- end }}
              {{- with .Values.backup.envSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                - {name: scratch, mountPath: /tmp}
                {{- if .Values.tls.secret }}
                - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
                {{- end }}
          volumes:
            - name: scratch
              emptyDir: {}
            {{- include "cartwheel.backupTlsVolume" . | nindent 12 }}
{{- end }}
