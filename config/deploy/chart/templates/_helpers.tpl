{{- define "dragoman.labels" -}}
app.kubernetes.io/name: dragoman
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* Not empty if the pods use store.url. An installed release keeps its database when it is scaled. */}}
{{- define "dragoman.clustered" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace .Release.Name | dig "data" "dragoman.yaml" "" | fromYaml }}
{{- $several := gt (int .Values.replicas) 1 }}
{{- if kindIs "bool" .Values.cluster }}
{{- if .Values.cluster }}true{{ else if $several }}{{ fail "several replicas need cluster=true" }}{{ end }}
{{- else if not $installed }}
{{- $secret := lookup "v1" "Secret" .Release.Namespace .Values.secrets | dig "data" dict }}
{{- if or $several (and (hasKey $secret "store.url") (hasKey $secret "cluster.keys")) }}true{{ end }}
{{- else if dig "cluster" "seeds" "" $installed }}true
{{- else if $several }}
{{- fail "this release is a single node: move its data to store.url (docs/cluster.md), then set cluster=true" }}
{{- end }}
{{- end }}

{{- /* Not empty if no other pod can take over. A cluster may have more pods than replicas, if an autoscaler adds them. */}}
{{- define "dragoman.singlePod" -}}
{{- if and (eq (int .Values.replicas) 1) (or .Values.singlePod (not (include "dragoman.clustered" .))) }}true{{ end }}
{{- end }}

{{- /* drain.spread in seconds. */}}
{{- define "dragoman.spread" -}}
{{- if not (kindIs "invalid" .Values.drain.spread) }}{{ int .Values.drain.spread }}
{{- else if not (include "dragoman.singlePod" .) }}60
{{- else }}0
{{- end }}
{{- end }}

{{- /* The node's configuration; what is in "config" goes over it. */}}
{{- define "dragoman.config" -}}
http:
  listen: ":{{ .Values.ports.http }}"
  public_url: {{ .Values.publicURL | quote }}
  trusted_proxies: {{ .Values.trustedProxies | toJson }}
admin:
  listen: ":{{ .Values.ports.admin }}"
  keys:
    - name: admin
      key_file: /run/secrets/dragoman/admin.key
media:
  udp: ":{{ .Values.media.port }}"
  tcp: ":{{ .Values.media.port }}"
  advertise: {{ .Values.media.advertise | toJson }}
drain:
  timeout: {{ .Values.drain.timeout }}s
  spread: {{ include "dragoman.spread" . }}s
data_dir: /data
{{- if dig "enabled" false (.Values.recorder | default dict) }}
recorder:
  dir: /data/recordings
{{- end }}
{{- if include "dragoman.clustered" . }}
store:
  url_file: /run/secrets/dragoman/store.url
  key_file: /run/secrets/dragoman/store.key
cluster:
  key_file: /run/secrets/dragoman/cluster.keys
  seeds: ["{{ .Release.Name }}-nodes:{{ .Values.ports.gossip }}"]
{{- end }}
{{- end }}

{{- /* The keys that depend on a pod's addresses, unless "config" sets them. Brackets suit IPv4 and IPv6. */}}
{{- define "dragoman.addresses" -}}
{{- $ports := .Values.ports }}
{{- $config := .Values.config }}
{{- /* A host's address may be public. Probes come from the host itself. */}}
{{- $inside := concat (list "127.0.0.0/8" "::1" "$(POD_IP)" "$(HOST_IP)") .Values.clusterNetworks .Values.trustedProxies | uniq | join "," }}
{{- $plain := eq (dig "tls" "mode" "off" $config | toString | replace "false" "off") "off" }}
{{- range $name := ternary (list "http" "admin") (list "admin") $plain }}
{{- if and $.Values.hostNetwork (not (hasKey (get $config $name | default dict) "allow_from")) }}
- {name: DRAGOMAN_{{ upper $name }}_ALLOW_FROM, value: {{ $inside | quote }}}
{{- end }}
{{- end }}
{{- if include "dragoman.clustered" . }}
- {name: DRAGOMAN_CLUSTER_ADVERTISE, value: "[$(POD_IP)]:{{ $ports.gossip }}"}
{{- if not (dig "cluster" "bind" "" $config) }}
- {name: DRAGOMAN_CLUSTER_BIND, value: "[$(POD_IP)]:{{ $ports.gossip }}"}
{{- end }}
{{- if not (dig "cluster" "link" "listen" "" $config) }}
- {name: DRAGOMAN_CLUSTER_LINK_LISTEN, value: "[$(POD_IP)]:{{ $ports.link }}"}
{{- end }}
{{- end }}
{{- $advertise := dig "media" "advertise" .Values.media.advertise $config }}
{{- if not (or .Values.hostNetwork $advertise) }}
- {name: DRAGOMAN_MEDIA_ADVERTISE, value: "$(HOST_IP)"}
{{- end }}
{{- /* The default TURN host is that of publicURL, which is the ingress. */}}
{{- if not (dig "media" "turn" "host" "" $config) }}
{{- $first := $advertise | default (list "$(HOST_IP)") | first | splitList "/" | first }}
{{- /* If the entries belong to different hosts, each node maps its host's address through them. */}}
{{- if and (gt (len ($advertise | default list)) 1) (contains "/" (first $advertise)) }}
{{- $first = "$(HOST_IP)" }}
{{- end }}
- {name: DRAGOMAN_MEDIA_TURN_HOST, value: {{ regexReplaceAll `^(?:\[(.*)\]|([^:]*)):\d+$` $first "${1}${2}" | quote }}}
{{- end }}
{{- end }}

{{- /* The host ports for the RTP and RTCP of calls. Kubernetes has no port ranges, and the host's network needs no entries. */}}
{{- define "dragoman.rtpPorts" -}}
{{- $sip := .Values.config.sip | default dict }}
{{- if and (not .Values.hostNetwork) (or $sip.listen $sip.tls_listen) }}
{{- $range := dig "rtp_ports" "20000-20999" $sip | required "config.sip.rtp_ports must be a range unless hostNetwork is true" | nospace | splitList "-" }}
{{- $first := first $range | atoi }}
{{- range untilStep (add $first (mod $first 2) | int) (last $range | atoi | add1 | int) 1 }}
- {name: rtp-{{ . }}, containerPort: {{ . }}, hostPort: {{ . }}, protocol: UDP}
{{- end }}
{{- end }}
{{- end }}
