{{/*
The checks of the chart's own rules that values.schema.json cannot make. Kubernetes checks its fields,
and the node its options and the rules of users.
*/}}

{{- define "cartwheel.checkSize" }}
{{- $nodes := int .Values.nodes }}
{{- $zones := len .Values.zones }}
{{- if mod $nodes (max 1 $zones) }}
  {{- fail (printf "nodes is %d, but must be a multiple of the %d zones" $nodes $zones) }}
{{- end }}
{{- range include "cartwheel.pods" . | splitList " " }}
  {{- if has . $.Values.left }}
    {{- fail (printf "left names %s, but these values run that pod: lower nodes, or take it out of left" .) }}
  {{- end }}
{{- end }}
{{- $name := include "cartwheel.name" . }}
{{- /* Kubernetes takes a StatefulSet with a longer name, but then makes no pod. */}}
{{- $sets := list }}
{{- range .Values.zones | default (list "") }}
  {{- $set := list $name (include "cartwheel.asName" .) | compact | join "-" }}
  {{- if gt (len $set) 52 }}
    {{- fail (printf "the name %s has more than 52 characters: set a shorter fullnameOverride" $set) }}
  {{- else if has $set $sets }}
    {{- fail (printf "two zones give the name %s" $set) }}
  {{- end }}
  {{- $sets = append $sets $set }}
{{- end }}
{{- if hasKey .Values.nodeSelector .Values.zoneLabel | and $zones }}
  {{- fail (printf "nodeSelector has %s, which zones sets" .Values.zoneLabel) }}
{{- end }}
{{- if not (or (ne .Values.profile "cache") (.Values.resources.limits).memory (hasKey .Values.config "maxmemory")) }}
  {{- fail "a cache needs resources.limits.memory or config.maxmemory, or it fills half of its machine" }}
{{- end }}
{{- end }}

{{- define "cartwheel.checkConfig" }}
{{- $own := list "port" "bind" "bus-port" "tls-port" "http-port" "http-tls" "dir" "seeds" "zone" "bootstrap" "replace" "daemonize" "cluster-secret" "requirepass" "user" "aclfile" "reset-users" "tls-cert-file" "tls-key-file" "tls-ca-cert-file" "tls-auth-clients" }}
{{- range $name, $value := .Values.config }}
  {{- if or (has (lower $name) $own) (hasPrefix "announce-" (lower $name)) }}
    {{- fail (printf "config.%s belongs to the chart: see the values zones, seeds, domain, tls, users and existingSecret" $name) }}
  {{- else if regexMatch "[[:cntrl:]]" (print $name $value) }}
    {{- fail (printf "config.%s must be one line" $name) }}
  {{- end }}
{{- end }}
{{- if and .Values.seeds (not .Values.existingSecret) (not (lookup "v1" "Secret" .Release.Namespace (include "cartwheel.name" .))) }}
  {{- fail "seeds needs existingSecret, with the cluster-secret of that ring" }}
{{- end }}
{{- end }}

{{- define "cartwheel.checkUsers" }}
{{- range $name, $rules := .Values.users }}
  {{- if eq $name "default" }}
    {{- fail "users.default cannot change: the chart's tools use it, with the Secret's key `password`" }}
  {{- else if not (regexMatch "^[-\\w.]+$" $name) }}
    {{- fail (printf "users has %q, but a name may have only letters, digits, and - _ ." $name) }}
  {{- else if regexMatch "[[:cntrl:]]" (trim $rules) }}
    {{- fail (printf "users.%s must be one line" $name) }}
  {{- end }}
  {{- range regexFindAll "[^ ]+" (trim $rules) -1 }}
    {{- if regexMatch "^([<>#!]|(?i:nopass|resetpass|reset)$)" . }}
      {{- fail (printf "users.%s has a rule for passwords, but its password is the Secret's key user-%s" $name $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and .Values.tls.clientCertificates (not .Values.tls.secret) }}
  {{- fail "tls.clientCertificates needs tls.secret" }}
{{- end }}
{{- end }}

{{- define "cartwheel.checkJobs" }}
{{- $backup := .Values.backup }}
{{- if and (trim $backup.command) (not $backup.image) }}
  {{- fail "backup.command needs backup.image, with cartwheelctl and that command: see deploy/helm/backup.Containerfile" }}
{{- else if and (not (trim $backup.command)) (or $backup.command $backup.image $backup.env $backup.envSecret) }}
  {{- fail "backup.command is empty, so there would be no backups" }}
{{- end }}
{{- if and .Values.prometheus.rules (not .Values.prometheus.podMonitor) }}
  {{- fail "prometheus.rules needs prometheus.podMonitor, whose labels the rules use" }}
{{- end }}
{{- end }}

{{/* The rest compares the values with the installed release. `helm template` sees none. */}}
{{- define "cartwheel.checkProfile" }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "cartwheel.name" .) }}
{{- $profile := dig "metadata" "annotations" "cartwheel/profile" .Values.profile $installed }}
{{- if ne $profile .Values.profile }}
  {{- fail (printf "this ring's profile is %s, and cannot change: install another release, and move the data" $profile) }}
{{- end }}
{{- end }}

{{/* A quantity as a number, because the API server rewrites 1024Mi as 1Gi. */}}
{{- define "cartwheel.bytes" }}
{{- $unit := regexFind "[a-zA-Z]*$" . }}
{{- $bytes := trimSuffix $unit . | float64 }}
{{- range until (get (dict "k" 1 "K" 1 "M" 2 "G" 3 "T" 4 "P" 5 "E" 6) (trimSuffix "i" $unit) | int) }}
  {{- $bytes = hasSuffix "i" $unit | ternary 1024 1000 | mulf $bytes }}
{{- end }}
{{- divf $bytes (eq $unit "m" | ternary 1000 1) | printf "%.0f" }}
{{- end }}

{{/*
Helm applies one object after another. So what Kubernetes would refuse in a StatefulSet must fail
here, before the others change. Only the StatefulSets tell which pods run, if an upgrade has failed.
*/}}
{{- define "cartwheel.checkInstalled" }}
{{- $service := print (include "cartwheel.name" .) "-nodes" }}
{{- $pods := include "cartwheel.pods" . | splitList " " }}
{{- $size := include "cartwheel.storageSize" . }}
{{- range $set := (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $labels := $set.spec.selector.matchLabels | default dict }}
{{- /* The annotation tells the aliases of one parent apart. Without it, a release has one ring. */}}
{{- $chart := dig "annotations" "cartwheel/chart" $.Chart.Name $set.metadata }}
{{- $isOurs := hasKey $labels "cartwheel/zone" | and (or (eq ($set.spec.serviceName | default "") $service) (eq $chart $.Chart.Name)) }}
{{- if and $isOurs (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
  {{- $app := get $labels "app.kubernetes.io/name" }}
  {{- if or (ne $set.spec.serviceName $service) (ne $app (include "cartwheel.appName" $)) }}
    {{- fail (printf "this ring's names cannot change: set nameOverride=%s and fullnameOverride=%s" $app (trimSuffix "-nodes" $set.spec.serviceName)) }}
  {{- end }}
  {{- range until (int $set.spec.replicas) }}
    {{- $pod := printf "%s-%d" $set.metadata.name . }}
    {{- if not (or (has $pod $pods) (has $pod $.Values.left)) }}
      {{- fail (printf "these values drop the pod %s: first run `cartwheelctl leave %s.%s:6379`, then name the pod in the value `left`" $pod $pod (include "cartwheel.domain" $)) }}
    {{- end }}
  {{- end }}
  {{- $claim := (first $set.spec.volumeClaimTemplates).spec }}
  {{- $class := $claim.storageClassName | default "" }}
  {{- $has := $claim.resources.requests.storage }}
  {{- if or (ne $class $.Values.storage.className) (ne (include "cartwheel.bytes" $has) (include "cartwheel.bytes" $size)) }}
    {{- $these := printf "-n %s -l app.kubernetes.io/name=%s,app.kubernetes.io/instance=%s" $.Release.Namespace $app $.Release.Name }}
    {{- fail (printf "storage has the size %s and the className %q, which a StatefulSet cannot change. Enlarge the claims of `kubectl get pvc %s,app.kubernetes.io/component=node`, run `kubectl delete statefulset --cascade=orphan %s`, and upgrade again" $has $class $these $these) }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
