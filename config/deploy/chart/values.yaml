# helm install meet config/deploy/chart --set image.repository=registry.example.org/dragoman
image:
  repository: dragoman
  tag: latest
  pullPolicy: IfNotPresent

# Several replicas form a cluster, and need a shared database (see secrets).
replicas: 1

# The name of a Secret with admin.key (from "dragoman token admin"), and for a cluster also
# store.url, store.key and cluster.keys; see compose.cluster.yaml.
secrets: dragoman

# The public URL of the ingress in front of the service on port 80.
publicURL: https://meet.example.org
# The networks of the ingress's requests.
trustedProxies: [10.0.0.0/8]

media:
  # Media bypasses the ingress and uses this UDP and TCP port on each pod's host.
  port: 7000
  # Addresses to advertise instead of the host's own; see media.advertise.
  advertise: []

drain:
  # drain.timeout and drain.spread, in seconds.
  timeout: 1800
  spread: 60

# Further keys of dragoman.yaml.
config: {}

storage:
  # For a single node without an external database.
  size: 1Gi

resources: {}

# For the Prometheus Operator.
serviceMonitor: false
