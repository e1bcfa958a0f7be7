# Dragoman at meet.example.org. All other keys keep their defaults: see dragoman.yaml(5), or "dragoman config docs".

http:
  listen: ":443"
  public_url: https://meet.example.org

tls:
  mode: files # reloaded when they change
  cert_file: "/etc/dragoman/site.pem"
  key_file: "/etc/dragoman/site.pem"

media:
  udp: ":7000"
  tcp: ":7000"
  advertise: ["203.0.113.255"] # clients send media to this address
  turn: # for clients behind restrictive firewalls
    udp: ":3478"
    tcp: ":3478"

data_dir: "/etc/dragoman/data"

history: # stores each participant's name and call quality, which is personal data
  retention: 14d # 0 turns it off

admin: # dashboard and API, on loopback only
  keys:
    - name: admin
      hash: bdb1063c648bb1740e62f99c8663f7126dda9568a0020e82382bd0a3d45df62b

lobby:
  sign_in: true # every account can host meetings

dialects: # unlisted dialects are disabled
  - name: ahoy
    create: true # whether clients without an account can create rooms
  - name: k3k
    create: false # whether clients without an account can create rooms
  - name: spreed
    create: true # whether clients without an account can create rooms
  - name: nkmedia
    user_file: "/etc/dragoman/users"
  - name: asn
    user_file: "/etc/dragoman/users"
    domain: "meet.example.org" # part of calendar entry IDs: never change it
  - name: livekit
    keys: # applications sign tokens with these; see also "dragoman token livekit"
      - key: APIALR4HFXITXYJ
        secret_file: "/etc/dragoman/livekit.secret"
