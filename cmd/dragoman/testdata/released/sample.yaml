# Configuration of Dragoman. Every key is here with its default; what is left out keeps it.
# A flag wins over an environment variable, that over this file: DRAGOMAN_HTTP_LISTEN, --http-listen.

# The shared listener: the lobby page, and the dialects by host name, subprotocol and path prefix.
http:
  # Address and port of the shared listener. Empty host: all addresses; port 0: any.
  listen: ":8080"
  # How clients reach the shared listener from outside, behind whatever proxy: scheme, host and port.
  # Empty: as each request asked.
  public_url: ""
  # Addresses or networks (10.0.0.0/8) of reverse proxies. Only their Forwarded, X-Forwarded-For and
  # X-Forwarded-Proto headers are believed.
  trusted_proxies: []
  # How long a client may take to send the header of a request.
  header_timeout: 10s
  # The largest header of a request.
  header_size: 64KiB
  # How long a connection may stay open between two requests.
  idle_timeout: 2m

# The certificate of the shared listener and of the dialects' own.
tls:
  # off: plain HTTP, for a reverse proxy in front; files: from cert_file and key_file. One of: off,
  # files.
  mode: off
  # The certificate with its chain, PEM. It is read again when the file changes.
  cert_file: ""
  # The private key of the certificate, PEM.
  key_file: ""

# The operator's own listener: health, metrics, the API and the dashboard.
admin:
  # Address and port of the admin listener. Other than loopback it needs keys.
  listen: "127.0.0.1:9090"
  # Who may use the API. In development mode without keys anybody on loopback may.
  keys: []
#      # Who holds the key; it is shown in the log.
#    - name: ""
#      # The key, as "dragoman token admin" makes it.
#      key: ""
#      # Instead of the key: its SHA-256 in hex, as "dragoman token admin" prints it.
#      hash: ""
#      # The key may look, but not change anything.
#      read_only: false

# How an engine reaches its clients.
media:
  # The address that all connections share, "host:port". No host: all addresses of the machine. Port 0:
  # any.
  udp: ":7000"
  # The address for ICE-TCP (RFC 6544), like UDP. Empty: none.
  tcp: ":7000"
  # The addresses that clients are told, instead of the machine's own: "public", or "public:port" where
  # the port is mapped too, or either with "/local" for one of several local addresses. They hold for
  # UDP and TCP.
  advertise: []
  # Lets clients do the connectivity checks (RFC 8445, 2.5). Only for servers that all clients reach
  # directly.
  ice_lite: false
  # Limits the video of each peer that sets no limit itself, in bit/s.
  max_bitrate: 2500000
  # Offers loopback addresses too. An engine that listens on one does so in any case.
  loopback: false
  # How packets are read and written: "auto", as fast as the system can, or "portable".
  engine: auto
  # A relay (RFC 8656) for clients that reach neither UDP nor TCP of media. It is on this machine, and
  # relays to this node's media only.
  turn:
    # The address to listen on for UDP. Empty: none.
    udp: ""
    # The address to listen on for TCP. Empty: none.
    tcp: ""
    # The address to listen on for TLS over TCP, with the certificate of tls. Empty: none.
    tls: ""
    # The name or address that clients are told. Empty: the host of http.public_url, or the first of
    # media.advertise, or the address of the listener.
    host: ""
    # What credentials are made of; other nodes with the same take them, too. Empty: one that is made at
    # each start.
    secret: ""
    # How long credentials are good.
    life: 12h
    # How many clients may be relayed at the same time.
    allocations: 4096

# A room that exists from the start and is kept when empty. Rooms that are not listed are made when
# somebody asks for them, as each dialect does.
rooms: []
#    # What people call the room.
#  - name: ""
#    # Shown instead of the name. Empty: the name.
#    title: ""
#    # A description for those who join.
#    about: ""
#    # Passwords, one per role. None: the room is open.
#    secrets:
#      # Opens the room to those who only watch and chat.
#      listener: ""
#      # Opens the room to those who take part.
#      speaker: ""
#      # Opens the room to those who may also mute, kick and lock.
#      moderator: ""
#    # The role of those who come without a password. Empty: as the passwords leave it. One of: listener,
#    # speaker, moderator.
#    default_role: ""
#    # Participants at the same time. 0: no limit.
#    max: 0
#    # How long a meeting may last, from the first who joins. 0: no limit.
#    limit: 0s
#    # Those who join wait until a moderator lets them in.
#    waiting_room: false
#    # Chat is switched off.
#    no_chat: false
#    # Raising a hand is switched off.
#    no_hands: false
#    # Chat messages that are kept for those who join later, also over a restart.
#    keep_chat: 0
#    # Limit of each participant's video, in bit/s. 0: no limit.
#    max_bitrate: 0
#    # The room is left out of lists.
#    unlisted: false
#    # The LiveKit server with a room of which this one is one: its name in livekit, or name/their room.
#    # Empty: as livekit[].rooms says.
#    home: ""

# How clients reach one dialect. Keys that are not of this list are the dialect's own section.
dialects:
    # Which dialect this entry is about.
  - name: ahoy
    # Whether the dialect is spoken at all. A file that has a list of dialects switches off those it does
    # not name.
    enabled: true
    # Host names on the shared listener whose root belongs to this dialect.
    hosts: []
    # A listener of the dialect's own, at whose root it is. Empty: none.
    listen: ""
    # The path below which it is on the shared listener, one segment. Empty: its name.
    prefix: ""
    # Members are not told the addresses of each other.
    mask_ip: false
    # Mute and unmute are told by MEDIA_indication, too, for clients written from the vendor's document
    # alone. It costs the others a short dropout.
    indicate_mute: false
    # What Ahoy cannot show (a raised hand, a recording) is told as a chat line.
    notes: true
    # Clients may create conferences. Otherwise they join what there is.
    create: true
    # Where joins are sent with status 302 instead of being seated here. Clients of the document, and
    # screen sharing, do not know it.
    redirects: []
#        # The conferenceID that is elsewhere.
#      - room: ""
#        # The node on which a conference is when it is not here.
#        node: ""
#        # Where it is: ws:// or wss://.
#        url: ""
    # What conferences are like whose creator does not say.
    room:
      # Members at the same time. 0: no limit.
      max_member: 0
      # How long it lasts, from the first join. 0: no limit.
      time_limit: 0s
      # Limit of each member's video, in kbit/s. 0: no limit.
      max_video_bitrate: 0
      # Those who join wait until a moderator of another dialect lets them in.
      waiting_room: false
      # How long it waits for its first member.
      never_joined: 10m
      # How long it outlives its last member.
      empty_timeout: 2m
      # Chat messages that are kept for those of other dialects who join later.
      keep_chat: 0
      # It is left out of lists. Then it cannot be joined by its name, which screen sharing does.
      unlisted: false
  - name: k3k
    enabled: true
    hosts: []
    listen: ""
    prefix: ""
    # Rooms that are known by a name can be opened by clients of this dialect, too. Otherwise they come
    # into those that there are.
    create: true
    # Only moderators share their screen, until they grant it to others.
    grant_presenter: false
    # Who was let in from the waiting room and does not enter by itself is brought in after that time:
    # one of the clients never does. 0: never.
    enter_after: 5s
    # What stands before the MD5 of an address of electronic mail, to make the address of a picture.
    # Empty: no pictures.
    avatar_prefix: "https://seccdn.libravatar.org/avatar/"
    # What rooms that are made here are like.
    room:
      # Participants at the same time. 0: no limit.
      max_member: 0
      # How long a meeting lasts, from the first join. 0: no limit.
      time_limit: 0s
      # Limit of each participant's video, in kbit/s. 0: no limit of its own.
      max_video_bitrate: 0
      # Chat messages that are kept for those who join later.
      keep_chat: 200
      # How long a room outlives its last participant, with its chat, its bans and its switches.
      empty_timeout: 1s
  - name: spreed
    enabled: true
    hosts: []
    listen: ""
    prefix: ""
    # Title of the page.
    title: "Spreed WebRTC"
    # Version told to clients. It must be that of the web client's page, or users are asked to reload it.
    version: 0.29.7
    # Type of rooms: Conference (everybody is called at once) or Room (people call each other).
    type: Conference
    # Types of rooms by name. The first that matches holds.
    types: []
#        # A regular expression that the name of the room matches.
#      - match: ""
#        # Conference or Room.
#        type: ""
    # The room that clients mean who name none. Empty: there is none.
    default_room: lobby
    # A room whose members are listed in every other. Empty: none.
    global_room: ""
    # Clients may create rooms. Otherwise they join what there is.
    create: true
    # How media goes between Spreed clients: terminate (through the SFU) or relay (from peer to peer).
    peers: terminate
    # How long a lost client keeps its seat while its calls go on.
    grace: 30s
    # What Spreed cannot show (a raised hand, a recording, a mute by a moderator) is told as a chat line.
    notes: true
    # Modules of the web client that are switched on. Contacts need users.
    modules: ["screensharing", "youtube", "presentation", "contacts"]
    # Plugin of the web client.
    plugin: ""
    # Directory of the original web client, with html and static in it. Empty: a plain page.
    assets: ""
    # Access codes of which clients have to know one. Empty: none is needed.
    codes: []
    # Statistics are told to anybody at api/v1/stats.
    stats: false
    # Who may say who they are.
    users:
      # Clients can prove who they are.
      enabled: false
      # How: sharedsecret, httpheader (set by a proxy in front) or certificate.
      mode: sharedsecret
      # The secret that a page shares with this server, for sharedsecret.
      secret: ""
      # The header with the user, for httpheader.
      header: x-userid
      # Anybody may register.
      allow_registration: false
      # What follows the @ of users who register.
      realm: local
      # Only users may create rooms.
      authorize_room_creation: false
      # Only users may join rooms.
      authorize_room_join: false
  - name: nkmedia
    enabled: true
    hosts: []
    listen: ""
    prefix: ""
    # File of those who may log in: lines of name:hash, with argon2id or bcrypt hashes. Without it and
    # callback nobody can, but in development mode everybody.
    user_file: ""
    # Where a program is asked by HTTP who may log in: http:// or https://.
    callback: ""
    # What that program is shown as a bearer token.
    callback_secret: ""
    # How long that program may take.
    callback_timeout: 4s
    # How often clients are pinged.
    ping: 1m
    # What conferences that are made here are like.
    room:
      # How long one is kept without anybody in it.
      idle: 5m
      # Messages that its log keeps.
      keep_log: 1000
      # Limit of each publisher's video where its creator sets none, in bit/s. 0: none.
      max_bitrate: 0
  - name: asn
    enabled: true
    hosts: []
    listen: ""
    prefix: ""
    # File of those who may log in with a password: lines of name:hash, with argon2id or bcrypt hashes.
    # Without it and callback nobody can, but in development mode everybody.
    user_file: ""
    # Where a program is asked by HTTP who may log in with a password: http:// or https://.
    callback: ""
    # What that program is shown as a bearer token.
    callback_secret: ""
    # How long that program may take.
    callback_timeout: 5s
    # Conferences that nobody has scheduled come into being when somebody with a token joins. Otherwise
    # such a join is refused.
    adhoc: true
    # How long a party stays without a sign of life.
    keep_alive: 30s
    # How long a token is good that a client has asked for.
    token_life: 1h
    # The WebSocket that clients are sent to with a token. Empty: the one of the host that they have
    # asked.
    target_url: ""
    # What the link to a meeting begins with; its id follows. Empty: the lobby of the host that was asked.
    join_url: ""
    # What stands behind the @ in the ids of calendar entries. It must not change, or updates find no
    # entry.
    domain: dragoman.invalid
    # The ids under which clients look for their server, besides "local".
    server_ids: []
    # What clients are told that asks for a password.
    realm: Dragoman
    # Pages of other hosts that may call /rest: their origins.
    origins: []
    # Address and port for clients that come by plain TCP. Empty: none; port 0: any.
    raw_listen: ""
    # What conferences are like that are made here.
    room:
      # Parties at the same time. 0: no limit.
      max_member: 0
      # Limit of each party's video, in kbit/s. 0: no limit of its own.
      max_video_bitrate: 0
      # How long a room outlives its last party.
      empty_timeout: 1s

# The page at the root of the shared listener.
lobby:
  # Whether the page is served.
  enabled: true
  # Whether the page lists the rooms there are, but for unlisted ones, to anybody who opens it.
  rooms: false

# What is written to standard error.
log:
  # The least important lines that are written. One of: debug, info, warn, error.
  level: info
  # auto: text on a terminal, JSON otherwise. One of: auto, text, json.
  format: auto

# How a node goes.
drain:
  # How long the meetings that are running may go on after the first signal.
  timeout: 30m
  # Over how long the last clients are closed, so that they do not all come back in the same second.
  spread: 1m

# Where files are kept that outlive the process. Empty: nothing is kept.
data_dir: ""

# The database of what outlives the process: accounts, meetings, rooms, invites.
store:
  # sqlite:/path/of/a/file, or postgres://user:password@host:5432/database. Empty: a SQLite file in
  # data_dir, and without one a file that is gone with the process.
  url: ""
  # Seals passwords of rooms and tickets in the database, and in a cluster what clients hold. All nodes
  # that share it have the same, of at least 16 bytes. Empty: one that is made in data_dir.
  key: ""

# The cluster that this node is one of. There is none without seeds and key_file.
cluster:
  # Name of the cluster. Nodes of another name are not heard. At LiveKit servers, people of all its
  # nodes are known by it: what shares such a server and is not of this cluster needs another name.
  name: dragoman
  # Name of this node, unique in the cluster. Empty: the name of the machine.
  node: ""
  # Address and port of gossip, UDP and TCP. Port 0: any.
  bind: ":7946"
  # Address and port of gossip as other nodes reach it. Empty: as bound; needed where bind names no
  # address that they can reach.
  advertise: ""
  # Some nodes that are there already, or a DNS name of many: host, or host:port.
  seeds: []
  # File with the keys of gossip, one per line in base64, the first of which encrypts. Empty: no
  # encryption, on loopback only.
  key_file: ""
  # How other nodes reach the rooms of this one.
  link:
    # Address and port where other nodes reach this one. Port 0: any.
    listen: ":7947"
    # Address and port as other nodes are told. Empty: as listened on; with the host of advertise if
    # listen names none.
    advertise: ""
    # The certificate of this node, which names it, PEM. Empty: it is made of the keys of gossip.
    cert_file: ""
    # The private key of the certificate, PEM.
    private_key_file: ""
    # The authorities whose certificates are believed, PEM. They are the cluster's own: whoever has a
    # certificate of theirs is a node.
    ca_file: ""

# The ways of media between the nodes of a cluster.
relay:
  # Networks whose addresses of this machine other nodes are offered for media: 10.0.0.0/8, or one
  # address. Empty: all addresses.
  networks: []
  # How many voices of a room are taken from other nodes at once: those who talk, or talked last. 0:
  # all.
  max_speakers: 8

# The LiveKit servers with rooms of which rooms of ours are one.
livekit: []
#    # What the server is called here: in the ids of its people and in the admin API. Letters, digits, "-"
#    # and "_".
#  - name: ""
#    # Where clients of the server connect to: wss://host, or ws:// for one on a network that is trusted.
#    url: ""
#    # Where the server's API is, if not at url: https://host.
#    api_url: ""
#    # The API key.
#    key: ""
#    # The secret of the API key.
#    secret: ""
#    # What their room is called: {room} stands for ours.
#    room: "{room}"
#    # Which rooms are peered with it whenever somebody is there: names, beginnings (team-*), or * for
#    # all. Rooms can also be peered by their spec and by the admin API.
#    rooms: []
#    # Whether their people are seated in our rooms.
#    import: true
#    # Which of our people appear there: all, those who publish something, or none. One of: all,
#    # publishers, none.
#    export: all
#    # As what our people appear there. With standard, other federations cannot tell them from people. One
#    # of: bridge, standard.
#    puppet_kind: bridge
#    # Media go straight to the server, not through its TURN.
#    disable_turn: true
#    # How many of our people of this node may be there at once.
#    max_puppets: 500
#    # Whether people of other LiveKit servers who are in our room appear there, too.
#    transit: false
#    # Whether what their moderators do to our people is done in our room, too: muting and removing.
#    moderates: true

# The identity provider whose users log in. In development mode without one every token is believed.
oidc:
  # The issuer's URL, as its tokens say. Empty: there are no users, only guests.
  issuer: ""
  # What stands for the issuer in the ids of users. It must never change. Empty: the host of issuer.
  name: ""
  # The clients at the issuer whose users come in: the audience of ID tokens.
  client_ids: []
  # What access tokens are made for: the names that this server has at the issuer. Empty: any of
  # client_ids.
  audience: []
  # Claims without which an ID token is refused. Empty: email, given_name, family_name.
  required: []
  # Client id with which the issuer is asked about each access token (RFC 7662). Empty: access tokens
  # have to be JWTs.
  introspect_id: ""
  # The secret of introspect_id.
  introspect_secret: ""
  # How far the clocks of the issuer and of this machine may be apart.
  skew: 1m
  # How long the issuer may take to answer.
  timeout: 5s

# Where mail goes.
mail:
  # Host and port of the mail server. Empty: there is none, and no mail.
  server: ""
  # How the connection is protected. starttls: the connection is upgraded, or not used; tls: from the
  # beginning; plain: not at all, for a server on this machine. One of: starttls, tls, plain.
  security: starttls
  # Who we are to the mail server. Empty: it does not ask.
  user: ""
  # The password of user.
  password: ""
  # The address that mails come from, with or without a name.
  from: ""
  # The name that we greet the server with. Empty: the name of this machine.
  hello: ""
  # How long one conversation with the server may take.
  timeout: 30s
  # Mails that may wait. Further ones are refused.
  queue: 5000
  # Connections to the server at the same time.
  senders: 2
  # When a mail that the server did not take is tried again; after that it is given up.
  retries: ["10s", "1m", "5m", "30m", "2h"]

# What a node and its clients may cost. Where nothing else is said, 0 leaves the value to each
# dialect, which knows what its clients are used to.
limits:
  # The largest frame that a client may send.
  frame: 0
  # Frames per second of one client, on average; what is above waits.
  rate: 0
  # Frames of one client at once.
  burst: 0
  # How long a client may take to read what it is sent.
  write: 0s
  # How long a client may be silent after it connected.
  first_frame: 0s
  # How long a client may take to join a room.
  join: 0s
  # Connections at the same time on all public listeners; further ones wait. 0: no limit.
  connections: 0
  # Rooms at the same time.
  rooms: 10000

# Against those who guess passwords. In development mode there is none: all clients come from one
# address there.
brake:
  # Wrong passwords of one address within the window until it has to pause. IPv6 counts by /64, which
  # is one household.
  failures: 10
  # Wrong passwords at one room within the window, whoever from, until one more of an address is enough
  # for it to pause.
  room_failures: 100
  # Over how long wrong passwords are counted.
  window: 1m
  # How long an address has to pause, from its last wrong password.
  pause: 5m
  # Addresses and rooms that are remembered.
  size: 20000

# For the Go runtime.
runtime:
  # Memory above which the garbage collector works harder. 0: as GOMEMLIMIT says.
  gomemlimit: 0
  # How much the heap grows between two collections, in percent. 0: as GOGC says, and 50 without.
  gogc: 0
