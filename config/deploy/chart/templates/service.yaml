# For the ingress.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dragoman.labels" . | nindent 4 }}
spec:
  selector: {{- include "dragoman.labels" . | nindent 4 }}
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
