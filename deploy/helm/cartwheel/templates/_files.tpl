{{/* The nodes' files, as the data of a ConfigMap. A change of them restarts the pods. */}}
{{- define "cartwheel.files" -}}
{{- $pods := include "cartwheel.pods" . | splitList " " -}}
profile.conf: |
  {{- .Files.Get (printf "shared/%s.conf" .Values.profile) | trim | nindent 2 }}
cartwheel.conf: |
  include /run/config/profile.conf
  include /run/pod/secrets.conf
  bind 0.0.0.0 -::
  http-port 8001
  dir /var/lib/cartwheel/data
  {{- /* Only the first seed founds a ring. So after these, no pod of this release does. */}}
  {{- range .Values.seeds }}
  seeds {{ . }}
  {{- end }}
  {{- /* With one name for all pods, each could find only itself at first, and found a ring.
         The seeds cover all zones, and stay the same while the zones grow. */}}
  {{- range slice $pods 0 (max 3 (len .Values.zones) | min (len $pods)) }}
  seeds {{ . }}.{{ include "cartwheel.domain" $ }}:16379
  {{- end }}
  {{- /* Also without users, so that ACL LOAD can delete the last one. */}}
  aclfile /run/pod/users.acl
  {{- if .Values.tls.secret }}
  port 0
  tls-port 6379
  http-tls yes
  tls-cert-file /run/secrets/tls/tls.crt
  tls-key-file /run/secrets/tls/tls.key
  tls-ca-cert-file /run/secrets/tls/ca.crt
  tls-auth-clients {{ include "cartwheel.text" .Values.tls.clientCertificates }}
  {{- end }}
  {{- range $name, $value := .Values.config }}
  {{- /* Helm reads YAML 1.1, in which the key `n` and the value `off` are false, as `no` is. */}}
  {{- if eq $name "false" }}{{ $name = "n" }}{{ end }}
  {{- if and (has $name (list "read-lease" "tls-auth-clients-user")) (eq (toJson $value) "false") }}{{ $value = "off" }}{{ end }}
  {{- range kindIs "slice" $value | ternary $value (list $value) }}
  {{ $name }} {{ include "cartwheel.text" . | default "\"\"" }}
  {{- end }}
  {{- end }}
users: |
  {{- range $name, $rules := .Values.users }}
  {{ $name }} {{ trim $rules }}
  {{- end }}
{{ end }}
