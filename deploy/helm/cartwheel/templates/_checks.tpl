{{/* The checks that values.schema.json cannot make, or for which it gives no clear reason. */}}

{{- define "cartwheel.checkSize" }}
{{- $nodes := int .Values.nodes }}
{{- $zones := len .Values.zones }}
{{- if lt $nodes 3 }}
  {{- fail (printf "nodes is %d, but a ring needs 3 to serve while one restarts" $nodes) }}
{{- end }}
{{- if mod $nodes (max 1 $zones) }}
  {{- fail (printf "nodes is %d, but must be a multiple of the %d zones" $nodes $zones) }}
{{- end }}
{{- range include "cartwheel.pods" . | splitList " " }}
  {{- if has . $.Values.left }}
    {{- fail (printf "left names %s, but these values run that pod: lower nodes, or take it out of left" .) }}
  {{- end }}
{{- end }}
{{- $name := include "cartwheel.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
  {{- fail (printf "%q is no name for a service: begin the release's name with a letter, and use no dot" $name) }}
{{- end }}
{{- range append .Values.zones "backup" }}
  {{- if gt (len (printf "%s-%s" $name .)) 52 }}
    {{- fail (printf "the name %s-%s has more than 52 characters: shorten the release's name" $name .) }}
  {{- end }}
{{- end }}
{{- if hasKey .Values.nodeSelector .Values.zoneLabel | and $zones }}
  {{- fail (printf "nodeSelector has %s, which zones sets" .Values.zoneLabel) }}
{{- end }}
{{- $memory := dig "limits" "memory" "" .Values.resources | toString }}
{{- $unit := get (dict "M" 0.95 "Mi" 1 "G" 953 "Gi" 1024 "T" 953674 "Ti" 1048576) (regexFind "[A-Za-z]*$" $memory) }}
{{- if lt (mulf (regexFind "^[0-9.]*" $memory) $unit) 128.0 }}
  {{- fail (printf "resources.limits.memory is %q, but a node needs a limit of 128Mi or more, such as 2Gi" $memory) }}
{{- end }}
{{- end }}

{{- define "cartwheel.checkConfig" }}
{{- $recipe := .Files.Get (printf "shared/%s.conf" .Values.profile) }}
{{- $options := .Files.Get "shared/options.txt" | trim | splitList "\n" | rest }}
{{- $own := list "port" "bind" "bus-port" "tls-port" "http-port" "http-tls" "dir" "seeds" "zone" "bootstrap" "replace" "daemonize" "cluster-secret" "requirepass" "user" "aclfile" "reset-users" "tls-cert-file" "tls-key-file" "tls-ca-cert-file" "tls-auth-clients" }}
{{- range $name, $value := .Values.config }}
  {{- if or (has $name $own) (hasPrefix "announce-" $name) }}
    {{- fail (printf "config.%s belongs to the chart: see the values zones, tls, users and existingSecret" $name) }}
  {{- else if has $name (list "engine" "redis-mode" "together" "strict") }}
    {{- fail (printf "config.%s belongs to the recipe: choose another profile" $name) }}
  {{- else if not (has $name $options) }}
    {{- fail (printf "config has %q, which is no option: see docs/reference/options.md" $name) }}
  {{- else if regexMatch "[[:cntrl:]]" (toString $value) }}
    {{- fail (printf "config.%s must be one line" $name) }}
  {{- end }}
{{- end }}
{{- $quorum := dict }}
{{- range list "n" "r" "w" }}
  {{- $_ := regexFind (printf "(?m)^%s \\d+" .) $recipe | splitList " " | last | set $quorum . }}
  {{- if hasKey $.Values.config . }}{{ $_ = get $.Values.config . | set $quorum . }}{{ end }}
{{- end }}
{{- if or (gt (int $quorum.n) (int .Values.nodes)) (gt (max $quorum.r $quorum.w) (int64 $quorum.n)) (lt (min $quorum.r $quorum.w) 1) }}
  {{- fail (printf "config gives n, r, w = %v, %v, %v, but r and w must be from 1 to n, and n at most nodes" $quorum.n $quorum.r $quorum.w) }}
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
    {{- else if not (regexMatch "(?i)^\\(?([-+~%&].*|db=.*|(on|off|nocommands|(all|reset)(keys|channels|dbs)|allcommands|)\\)?)$" .) }}
      {{- fail (printf "users.%s has %q, which is no ACL rule" $name .) }}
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
{{- if not (regexMatch "^(@[a-z]+|[-\\w*?/,]+( +[-\\w*?/,]+){4})$" $backup.schedule) }}
  {{- fail (printf "backup.schedule is %q, but needs the five fields of cron, such as \"17 3 * * *\"" $backup.schedule) }}
{{- end }}
{{- if and .Values.prometheus.rules (not .Values.prometheus.podMonitor) }}
  {{- fail "prometheus.rules needs prometheus.podMonitor, whose labels the rules use" }}
{{- end }}
{{- end }}

{{/* Compares the values with the installed release. `helm template` sees none. */}}
{{- define "cartwheel.checkUpgrade" }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "cartwheel.name" .) }}
{{- $before := dig "metadata" "annotations" dict $installed }}
{{- if hasKey $before "cartwheel/profile" }}
  {{- if ne (get $before "cartwheel/profile") .Values.profile }}
    {{- fail (printf "this ring's profile is %s, and cannot change: install another release, and move the data" (get $before "cartwheel/profile")) }}
  {{- end }}
  {{- $pods := include "cartwheel.pods" . | splitList " " }}
  {{- range get $before "cartwheel/pods" | splitList " " }}
    {{- if not (or (has . $pods) (has . $.Values.left)) }}
      {{- fail (printf "these values drop the pod %s: first run `cartwheelctl leave %s.%s:6379`, then name the pod in the value `left`" . . (include "cartwheel.domain" $)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
