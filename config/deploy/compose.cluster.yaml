# Three nodes and the PostgreSQL that they share, behind one address each. Build the image
# (docker build -f config/deploy/Dockerfile -t dragoman .), and the keys once:
#
#   mkdir -p secrets && umask 077
#   openssl rand -base64 32 > secrets/cluster.keys
#   openssl rand -hex 32 > secrets/store.key
#   openssl rand -hex 16 > secrets/postgres
#   printf 'postgres://dragoman:%s@postgres:5432/dragoman' "$(cat secrets/postgres)" > secrets/store.url
#   dragoman token admin                     # its key goes to secrets/admin.key
#   docker compose -f compose.cluster.yaml up
#
# To drain and stop a node: docker compose stop node1

x-node: &node
  image: dragoman
  command: [serve, --config, /etc/dragoman.yaml]
  restart: unless-stopped
  stop_grace_period: 35m # more than drain.timeout and drain.spread
  user: "0" # secrets are mounted as they are on the host
  depends_on:
    postgres:
      condition: service_healthy
  configs:
    - source: dragoman
      target: /etc/dragoman.yaml
  secrets: [cluster.keys, store.key, store.url, admin.key]
  networks:
    default:
      aliases: [nodes] # one name for all, which is the only seed

services:
  node1:
    <<: *node
    environment:
      DRAGOMAN_CLUSTER_NODE: node1
      DRAGOMAN_CLUSTER_ADVERTISE: node1:7946
    ports: ["8080:8080", "7000:7000", "7000:7000/udp"]
  node2:
    <<: *node
    environment:
      DRAGOMAN_CLUSTER_NODE: node2
      DRAGOMAN_CLUSTER_ADVERTISE: node2:7946
      DRAGOMAN_MEDIA_UDP: ":7001"
      DRAGOMAN_MEDIA_TCP: ":7001"
    ports: ["8081:8080", "7001:7001", "7001:7001/udp"]
  node3:
    <<: *node
    environment:
      DRAGOMAN_CLUSTER_NODE: node3
      DRAGOMAN_CLUSTER_ADVERTISE: node3:7946
      DRAGOMAN_MEDIA_UDP: ":7002"
      DRAGOMAN_MEDIA_TCP: ":7002"
    ports: ["8082:8080", "7002:7002", "7002:7002/udp"]

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: dragoman
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres
    secrets: [postgres]
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -U, dragoman]
      interval: 2s
      retries: 30

configs:
  dragoman:
    content: |
      http:
        listen: ":8080"
      admin:
        listen: ":9090"
        keys:
          - name: ops
            key_file: /run/secrets/admin.key
      store:
        url_file: /run/secrets/store.url
        key_file: /run/secrets/store.key
      cluster:
        seeds: [nodes]
        key_file: /run/secrets/cluster.keys
      # The addresses of the host as clients reach it:
      # media:
      #   advertise: [192.0.2.1]
      # Federation with a LiveKit server. That server's configuration has the key and its
      # secret under keys, and, to detect leaving participants sooner,
      # webhook: {api_key: dragoman, urls: ["http://node1:8080/livekit/webhook"]}.
      # Add the secret to the secrets above and below, too.
      # livekit:
      #   - name: main
      #     url: wss://livekit.example.org
      #     key: dragoman
      #     secret_file: /run/secrets/livekit.secret
      #     rooms: ["team-*"]
      #     open_rooms: []

secrets:
  cluster.keys: {file: secrets/cluster.keys}
  store.key: {file: secrets/store.key}
  store.url: {file: secrets/store.url}
  admin.key: {file: secrets/admin.key}
  postgres: {file: secrets/postgres}

volumes:
  postgres: {}
