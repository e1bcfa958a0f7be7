# One node by Docker Compose: docker compose -f compose.yaml up --build
#
# A reverse proxy on the host terminates TLS and forwards to 127.0.0.1:8080; nginx.conf,
# Caddyfile and haproxy.cfg beside this file are samples. Dashboard and metrics are at
# 127.0.0.1:9090, with the key from "dragoman token admin"; put its hash below.
services:
  dragoman:
    image: dragoman
    build: {context: ../.., dockerfile: config/deploy/Dockerfile}
    restart: unless-stopped
    stop_grace_period: 35m # more than drain.timeout and drain.spread
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:9090:9090", "7000:7000", "7000:7000/udp"]
    # For dial-in, add "5060:5060", "5060:5060/udp" and "20000-20099:20000-20099/udp", and set
    # sip.listen, sip.address, sip.trunks and sip.rtp_ports: 20000-20099 below.
    volumes: ["data:/data"]
    configs:
      - source: dragoman
        target: /etc/dragoman.yaml

configs:
  dragoman:
    content: |
      http:
        public_url: https://meet.example.org
        # The proxy's requests come from Docker's network.
        trusted_proxies: [172.16.0.0/12]
      admin:
        listen: ":9090"
        keys:
          - name: admin
            hash: 0000000000000000000000000000000000000000000000000000000000000000
      media:
        # The address of the host as clients reach it: a container does not know it.
        advertise: [192.0.2.1]

volumes:
  data: {}
