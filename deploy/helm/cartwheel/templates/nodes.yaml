{{- include "cartwheel.fillEmpty" . }}
{{- $name := include "cartwheel.name" . }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty .Values.tls.secret) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "cartwheel.nodeLabels" . | nindent 6 }}
{{- range $zone := .Values.zones | default (list "") | toStrings }}
{{- with $ }}
{{- $selector := set (include "cartwheel.nodeLabels" . | fromYaml) "cartwheel/zone" ($zone | default "default") }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ list $name (include "cartwheel.asName" $zone) | compact | join "-" }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  annotations: {cartwheel/chart: {{ quote .Chart.Name }}}
spec:
  replicas: {{ include "cartwheel.nodesPerZone" . }}
  serviceName: {{ $name }}-nodes
  # One pod alone never gets ready. An update may delete a pod while another is down, also in
  # another zone. The preStop hook then holds it.
  podManagementPolicy: Parallel
  {{- if include "cartwheel.restartsByHand" . }}
  updateStrategy: {type: OnDelete}
  {{- else }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  minReadySeconds: 10
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge $selector .Values.podLabels .Values.commonLabels | toJson }}
      annotations: {{ merge (dict "cartwheel/files" (include "cartwheel.files" . | sha256sum)) .Values.podAnnotations | toJson }}
    spec:
      {{- include "cartwheel.podBasics" . | nindent 6 }}
      # The hook may hold a pod for a week.
      terminationGracePeriodSeconds: 604800
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      nodeSelector: {{ merge (ternary dict (dict .Values.zoneLabel $zone) (empty $zone)) .Values.nodeSelector | toJson }}
      affinity: {{ include "cartwheel.affinity" . }}
      containers:
        - name: cartwheel
          image: {{ include "cartwheel.image" . | quote }}
          {{- include "cartwheel.containerBasics" . | nindent 10 }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {{ include "cartwheel.password" . | nindent 14 | trim }}
          command:
            - sh
            - -ec
            - {{ .Files.Get "scripts/start.sh" | include "cartwheel.literal" }}
            - start
          args:
            - --announce-host
            - $(POD).{{ include "cartwheel.domain" . }}
            - --zone
            - {{ $zone | default "default" | quote }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: bus, containerPort: 16379}
            - {name: http, containerPort: 8001}
            {{- with include "cartwheel.sentinelPort" . }}
            - {name: sentinel, containerPort: {{ . }}}
            {{- end }}
          # A start may replay a long log. A failed probe runs the hook too, but only briefly.
          startupProbe:
            httpGet: {path: /health, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: {path: /health, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: /ready, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - {{ .Files.Get "scripts/pre-stop.sh" | toJson }}
                  - pre-stop
                  - {{ lower $scheme }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/cartwheel}
            - {name: pod, mountPath: /run/pod}
            - {name: spool, mountPath: /var/tmp}
            - {name: config, mountPath: /run/config, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/cartwheel, readOnly: true}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- range .Values.extraContainers }}
        - {{ toJson . }}
        {{- end }}
      volumes:
        # The start writes the secrets here, so it is no disk.
        - name: pod
          emptyDir: {medium: Memory}
        # For `cartwheelctl import` and `restore -`, which must not fill the volume of the data.
        - name: spool
          emptyDir: {}
        - name: config
          configMap: {name: {{ $name }}}
        - name: secrets
          secret:
            secretName: {{ include "cartwheel.secret" . | quote }}
            defaultMode: 288  # 0440
        {{- with .Values.tls.secret }}
        - name: tls
          secret: {secretName: {{ quote . }}, defaultMode: 288}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ include "cartwheel.storageSize" . | quote }}}
{{- end }}
{{- end }}
