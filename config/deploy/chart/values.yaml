# helm install meet config/deploy/chart --set image.repository=registry.example.org/dragoman
image:
  repository: dragoman
  tag: latest
  # true: use the tag TAG-ffmpeg, the variant with FFmpeg and fonts ("make image-ffmpeg").
  ffmpeg: false
  pullPolicy: IfNotPresent
# For a private registry: [{name: SECRET}].
imagePullSecrets: []

# Several replicas form a cluster, and need a shared database (see secrets).
replicas: 1
# true: use store.url, even with one replica. false: use SQLite. null: as installed; a new release is a cluster if
# it has several replicas or the secrets of one. Set it with "helm template", which cannot see what is installed.
cluster: null
# For a cluster with one replica. true: the Service keeps that pod while it drains, as it does without a cluster, and
# ignores any pods that an autoscaler or "kubectl scale" adds.
singlePod: false

# The name of a Secret with admin.key (from "dragoman token admin"), and for a cluster also
# store.url, store.key and cluster.keys; see compose.cluster.yaml.
secrets: dragoman

# The public URL of the ingress in front of the service on port 80. The ingress must not log URLs, which carry credentials.
publicURL: https://meet.example.org
# The networks of the ingress's requests. In an IPv6 cluster, set its pod network.
trustedProxies: [10.0.0.0/8]
# For the Service behind the ingress. For a single pod, traefik.ingress.kubernetes.io/service.nativelb defaults to "true";
# set it to "false" if Traefik cannot reach cluster IPs.
serviceAnnotations: {}

# true: the pods use the host's network. false: only media, TURN and dial-in use host ports.
# Both need a namespace with the Pod Security level "privileged".
# With false, use "helm upgrade --force" in Helm 3 to add or change media.port, config.media.turn or config.sip.listen.
# A plain upgrade loses one of a UDP and a TCP port with the same number. Helm 4's server-side apply keeps both.
hostNetwork: true
# On the host's network, plain HTTP and the admin listener with /metrics accept connections only
# from the host, from trustedProxies and from these networks. Narrow them to the pods and hosts.
clusterNetworks: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
# On the host's network these ports must be free. MetalLB, for example, also uses 7946. The pods cannot bind ports below 1024.
ports: {http: 8080, admin: 9090, gossip: 7946, link: 7947}

media:
  # Media bypasses the ingress and uses this UDP and TCP port on each pod's host. Before you change it, see hostNetwork.
  port: 7000
  # Addresses to advertise instead of the host's own; see media.advertise. For several hosts, list PUBLIC/HOST_IP for each.
  advertise: []

drain:
  # drain.timeout, in seconds. A single replica refuses new meetings while it drains.
  timeout: 1800
  # drain.spread, in seconds. null: 60, but 0 for a single pod, whose clients cannot rejoin until the last has left.
  spread: null

recorder:
  # Record meetings into each pod's volume, which is unreachable after scaling down. With several replicas, also set
  # config.recorder.s3 or existingClaim. Composing one MP4 file needs image.ffmpeg.
  enabled: false
  # A PersistentVolumeClaim for the recordings of all pods; ReadWriteMany for several.
  # For existing recordings, see "Move recordings off a node" in docs/recording.md.
  existingClaim: ""

# Further keys of dragoman.yaml. For example, "history: {retention: 14d}" turns on the call history, which stores
# personal data.
config: {}

storage:
  # Each pod's volume, for SQLite and recordings. Kubernetes refuses to change these two values after the installation;
  # to grow a volume, edit the claim data-RELEASE-N instead.
  size: 1Gi
  className: ""

resources: {}

# These are passed to the pods. Select hosts that clients can reach, because media goes directly to them.
nodeSelector: {}
tolerations: []
# A podAntiAffinity replaces the default of one pod per host.
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
serviceAccountName: ""
podAnnotations: {}
podLabels: {}

# null: Parallel for a new release, so that a busy or lost pod delays no other. An installed release keeps its policy,
# because Kubernetes refuses a change. "helm template" cannot tell them apart, and uses OrderedReady.
podManagementPolicy: null

# For the Prometheus Operator.
serviceMonitor: false
