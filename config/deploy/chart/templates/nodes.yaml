{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- /* Without a connection, as in "helm template", even a list is empty, and the release may exist. */}}
{{- $isNew := and (empty $installed) (not (empty (lookup "v1" "Secret" .Release.Namespace ""))) }}
{{- $policy := $isNew | ternary "Parallel" (dig "spec" "podManagementPolicy" "OrderedReady" $installed) }}
{{- $affinity := .Values.affinity | default dict }}
{{- $recordings := dig "existingClaim" "" (.Values.recorder | default dict) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dragoman.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  podManagementPolicy: {{ .Values.podManagementPolicy | default $policy }}
  serviceName: {{ .Release.Name }}-nodes
  selector:
    matchLabels: {{- include "dragoman.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "dragoman.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
        checksum/config: {{ include (print $.Template.BasePath "/config.yaml") . | sha256sum }}
    spec:
      # Meetings that are running go on for drain.timeout, and the last clients leave over drain.spread.
      terminationGracePeriodSeconds: {{ add .Values.drain.timeout (max 60 (include "dragoman.spread" .)) 60 }}
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" "serviceAccountName" }}
      {{- with index $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      affinity:
        {{- with $affinity }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if not (hasKey $affinity "podAntiAffinity") }}
        podAntiAffinity: # one pod per host, because media uses a host port
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "dragoman.labels" . | nindent 18 }}
        {{- end }}
      # Clients send media directly to the host, because a Service cannot route UDP to a given pod.
      hostNetwork: {{ .Values.hostNetwork }}
      dnsPolicy: ClusterFirstWithHostNet
      containers:
        - name: dragoman
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}{{ if .Values.image.ffmpeg }}-ffmpeg{{ end }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve, --config, /etc/dragoman/dragoman.yaml]
          env:
            - name: DRAGOMAN_CLUSTER_NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: HOST_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            {{- include "dragoman.addresses" . | trim | nindent 12 }}
          ports:
            - {name: http, containerPort: {{ .Values.ports.http }}}
            - {name: admin, containerPort: {{ .Values.ports.admin }}}
            {{- if include "dragoman.clustered" . }}
            - {name: gossip, containerPort: {{ .Values.ports.gossip }}}
            - {name: link, containerPort: {{ .Values.ports.link }}}
            {{- end }}
            {{- range $transport, $protocol := dict "udp" "UDP" "tcp" "TCP" "tls" "TCP" }}
            {{- with dig "media" "turn" $transport "" $.Values.config | splitList ":" | last }}
            - {name: turn-{{ $transport }}, containerPort: {{ . }}, hostPort: {{ . }}, protocol: {{ $protocol }}}
            {{- end }}
            {{- end }}
            {{- with dig "sip" "listen" "" .Values.config | splitList ":" | last }}
            - {name: sip-udp, containerPort: {{ . }}, hostPort: {{ . }}, protocol: UDP}
            - {name: sip-tcp, containerPort: {{ . }}, hostPort: {{ . }}}
            {{- end }}
            {{- with dig "sip" "tls_listen" "" .Values.config | splitList ":" | last }}
            - {name: sip-tls, containerPort: {{ . }}, hostPort: {{ . }}}
            {{- end }}
            {{- include "dragoman.rtpPorts" . | trim | nindent 12 }}
            - {name: media-udp, hostPort: {{ .Values.media.port }}, containerPort: {{ .Values.media.port }}, protocol: UDP}
            - {name: media-tcp, hostPort: {{ .Values.media.port }}, containerPort: {{ .Values.media.port }}}
          startupProbe: {httpGet: {path: /startupz, port: admin}, periodSeconds: 2, failureThreshold: 60}
          readinessProbe: {httpGet: {path: /loadz, port: admin}, periodSeconds: 5}
          livenessProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 10, timeoutSeconds: 3}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/dragoman}
            - {name: secrets, mountPath: /run/secrets/dragoman}
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            {{- if $recordings }}
            - {name: recordings, mountPath: /data/recordings}
            {{- end }}
      volumes:
        {{- with $recordings }}
        - name: recordings
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        - name: tmp
          emptyDir: {}
        - name: config
          configMap: {name: {{ .Release.Name }}}
        - name: secrets
          secret: {secretName: {{ .Values.secrets }}, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
---
# Stop one node at a time, so that the others can take over its rooms.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dragoman.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "dragoman.labels" . | nindent 6 }}
