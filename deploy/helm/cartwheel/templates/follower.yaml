{{- include "cartwheel.fillEmpty" . }}
{{- $follow := .Values.backup.follow }}
{{- if $follow.enabled }}
{{- $name := print (include "cartwheel.name" .) "-follower" }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  # The backup must outlive the release.
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $follow.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ include "cartwheel.text" $follow.size | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
spec:
  replicas: 1
  # The old pod holds the volume, and the lock on its folder.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "cartwheel.ringLabels" . | nindent 6 }}
      app.kubernetes.io/component: follower
  template:
    metadata:
      {{- include "cartwheel.backupMetadata" (list . "follower") | nindent 6 }}
    spec:
      {{- include "cartwheel.podBasics" . | nindent 6 }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      affinity: {{ pick .Values.affinity "nodeAffinity" | toJson }}
      containers:
        - name: follower
          image: {{ include "cartwheel.image" . | quote }}
          {{- include "cartwheel.containerBasics" . | nindent 10 }}
          command:
            {{- include "cartwheel.backupCommand" . | nindent 12 }}
            # cartwheelctl must own its folder, but root owns the volume.
            - --follow
            - /backup/appendonlydir
            - --keep
            - {{ quote $follow.keep }}
            - --format
            - {{ quote $follow.format }}
          env:
            - {{ include "cartwheel.password" . | nindent 14 | trim }}
          resources: {{ toJson .Values.backup.resources }}
          volumeMounts:
            - {name: backup, mountPath: /backup}
            - {name: spool, mountPath: /var/tmp}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
      volumes:
        - name: backup
          persistentVolumeClaim: {claimName: {{ $name }}}
        - name: spool
          emptyDir: {}
        {{- include "cartwheel.backupTlsVolume" . | nindent 8 }}
{{- end }}
