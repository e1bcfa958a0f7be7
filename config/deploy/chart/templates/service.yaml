{{- /* The only node admits clients to its running meetings while it drains, and no other pod can replace it. */}}
{{- $single := not (empty (include "dragoman.singlePod" .)) }}
{{- /* Traefik ignores publishNotReadyAddresses, unless it routes to the cluster IP. */}}
{{- $annotations := $single | ternary (dict "traefik.ingress.kubernetes.io/service.nativelb" "true") dict -}}
# For the ingress.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dragoman.labels" . | nindent 4 }}
  {{- with mergeOverwrite $annotations (.Values.serviceAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "dragoman.labels" . | nindent 4 }}
  {{- if $single }}
    # After scaling down, the other pods may still drain, and refuse all clients.
    statefulset.kubernetes.io/pod-name: {{ .Release.Name }}-0
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: admin, port: 9090, targetPort: admin}
---
# A headless Service by which starting nodes find each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "dragoman.labels" . | nindent 4 }}
    dragoman/nodes: "yes"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "dragoman.labels" . | nindent 4 }}
  ports:
    - {name: gossip, port: {{ .Values.ports.gossip }}}
    - {name: link, port: {{ .Values.ports.link }}}
