// Package config defines the configuration of a node: the Config struct with its defaults, loading (flag over
// environment over file over default), validation and the reference text. Some sections are structs of other
// packages, such as media.Config and each dialect's Config.
//
// A key is the path of a field in snake_case: http.listen. The same key is the environment variable
// DRAGOMAN_HTTP_LISTEN and the flag --http-listen. Items that the user names (dialects, rooms, keys) are lists
// with name:, never maps. The field comments are the reference text; see reference.go.
//
// Only Load reads files and the environment. The package imports no dialect: the caller passes their names and
// sections as Sections.
package config

import (
	"time"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/cluster"
	"dragoman/cluster/livekit"
	"dragoman/cluster/relay"
	"dragoman/media"
)

// Config is the effective configuration of one node. Create one with Default or Development; the zero value is not
// usable.
type Config struct {
	HTTP     HTTP
	TLS      TLS
	Admin    Admin
	Media    media.Config
	Rooms    []Room
	Dialects []Dialect
	Lobby    Lobby
	Log      Log
	Drain    Drain
	// Directory for persistent data: the SQLite database and the identity key. Empty: store.url or
	// store.temporary is required, except in development mode.
	DataDir string
	// Languages of notices, telephone prompts and mails about recordings, such as [de, en]. A client gets the best of them by its
	// Accept-Language header, and otherwise the first. The web pages follow the browser, regardless of this key.
	Languages []string
	Store     Store
	Cluster   cluster.Settings
	Relay     relay.Settings
	// LiveKit servers with which rooms can be federated. Empty: no federation.
	LiveKit []livekit.Settings `yaml:"livekit"`
	OIDC    OIDC
	Mail    notify.Config
	// HTTP endpoints that receive room events. Requests are signed (Standard Webhooks), numbered per room, and
	// queued in the store until they are delivered.
	Webhooks []notify.Webhook
	Traces   Traces
	Limits   Limits
	Budget   Budget
	Load     Capacity
	Brake    Brake
	Runtime  Runtime

	WHIP        WHIP `yaml:"whip"`
	SIP         SIP
	Recorder    Recorder
	Transcripts Transcripts
	Retention   Retention
	History     History

	// Dev selects development mode, which needs no configuration file and listens on loopback only.
	Dev bool `yaml:"-"`
	// Insecure allows development mode to listen on addresses other than loopback.
	Insecure bool `yaml:"-"`
}

// HTTP is the shared listener. It serves the lobby page, and routes clients to dialects by host name, WebSocket
// subprotocol and path prefix.
type HTTP struct {
	// Address and port of the shared listener. An empty host means all interfaces; port 0 means any free port.
	Listen string
	// URL at which clients reach the shared listener, through any reverse proxy: scheme, host and port. Empty:
	// derived from each request.
	PublicURL string
	// IP addresses or networks (10.0.0.0/8) that may connect to listen. Other connections are closed without a
	// response. Behind a reverse proxy, this is the proxy's address, not a client's. Empty: all may connect.
	AllowFrom []string
	// IP addresses or networks (10.0.0.0/8) of reverse proxies. The client address (proxy_header) and scheme
	// (X-Forwarded-Proto) are accepted only from these. Empty: no proxy is trusted.
	TrustedProxies []string
	// Accept the PROXY protocol from trusted_proxies (HAProxy: send-proxy; nginx stream: proxy_protocol).
	// Connections without a PROXY header are still accepted.
	ProxyProtocol bool
	// Header in which the trusted proxies send the client address. The other header is ignored. auto uses
	// X-Forwarded-For, or Forwarded if that is absent. If your proxies send Forwarded, select it explicitly,
	// because a client could add X-Forwarded-For. One of: auto, X-Forwarded-For, Forwarded.
	ProxyHeader string
	// Port at which clients reach listen with ICE-TCP and TURN over TLS. Set it if a reverse proxy passes these on;
	// trusted_proxies may send them with a PROXY header. 0: the port of HTTPS if the node terminates TLS, otherwise
	// none. -1: none.
	MediaPort int
	// Address and port of the reverse proxy's HTTPS listener with the PROXY protocol. HTTP that the proxy has passed
	// on as media is returned to it, so that its access rules apply. nginx needs this with media_port. Empty: such
	// connections are closed, unless proxy_protocol is set.
	ReturnTo string
	// Maximum number of connections that have not yet started a request, ICE-TCP or a TURN allocation, if listen
	// carries media. The oldest is closed at the limit, and each after header_timeout. Must be positive.
	MaxUnidentified int
	// Timeout for reading the headers of a request. Must be positive.
	HeaderTimeout time.Duration
	// Maximum size of the headers of a request, from 1KiB to 1MiB.
	HeaderSize Size
	// Timeout for reading the body of a request. Must be positive.
	BodyTimeout time.Duration
	// How long a keep-alive connection may be idle between requests. Must be positive.
	IdleTimeout time.Duration
}

// TLS is the TLS configuration of the shared listener, the dialects' own listeners and the admin listener.
type TLS struct {
	// Source of the TLS certificate. off: plain HTTP, for use behind a reverse proxy. files: read cert_file and
	// key_file. acme: obtain a certificate automatically; this accepts the CA's terms. One of: off, files, acme.
	Mode string
	// PEM file with the certificate and its chain, for mode files. It is reloaded when it changes.
	CertFile string
	// PEM file with the certificate's private key, for mode files.
	KeyFile string
	ACME    ACME
}

// ACME is automatic issuance and renewal of the certificate (RFC 8555), for tls.mode acme. The CA validates the
// node on port 443, and also on port 80 if http_listen is set.
type ACME struct {
	// Host names to obtain certificates for. Empty: the host of http.public_url and the dialects' hosts.
	// media.turn.host is added if TURN over TLS has no certificate of its own.
	Names []string
	// Contact email address for the CA account. Empty: none.
	Mail string
	// Directory URL of the ACME CA. Empty: Let's Encrypt.
	Directory string
	// PEM file with the root certificates that verify the directory URL. Empty: the system's roots.
	CAFile string
	// Address and port for HTTP-01 challenges; public CAs require :80. Other requests are redirected to HTTPS.
	// Empty: only TLS-ALPN-01 challenges are used.
	HTTPListen string
}

// Admin is the admin listener, which serves health checks, metrics, the admin API and the dashboard.
type Admin struct {
	// Address and port of the admin listener. An address other than loopback requires admin.keys. If TLS is
	// enabled, the port accepts both HTTPS and HTTP.
	Listen string
	// IP addresses or networks (10.0.0.0/8) that may connect to listen, where the health checks and /metrics need no
	// key. Other connections are closed without a response. Empty: all may connect.
	AllowFrom []string
	// API keys for the admin API and the dashboard. Empty: the API refuses all requests, except in development
	// mode, where it needs no key.
	Keys []AdminKey
	// Address and port at which HAProxy's agent-check reads the node's weight, without authentication. Empty: none.
	AgentListen string
}

// AdminKey is one key of the admin API. Set either Key or Hash.
type AdminKey struct {
	// Unique name of the key, shown in the log.
	Name string
	// The API key, at least 16 characters, as generated by "dragoman token admin". Set either key or hash.
	Key bridge.Secret
	// SHA-256 of the API key in hex, as printed by "dragoman token admin". Set either key or hash.
	Hash string
	// Restrict the key to reading. It also cannot read transcripts, live views or the call history.
	ReadOnly bool
}

// Room is a permanent room: it exists from startup and stays when empty. Rooms that are not listed here are
// created on demand, by the rules of each dialect.
type Room struct {
	// Unique name by which clients join the room.
	Name string
	bridge.Settings
	// Password that every participant needs; it grants the speaker role. It can be combined with
	// secrets.moderator. A LiveKit token replaces it.
	// Empty: only secrets applies.
	Password bridge.Secret
	// Passwords, one per role. Every participant needs a password only if both speaker and listener are set. With
	// speaker alone, listeners need none; without speaker, joining needs none.
	Secrets Secrets
}

// Secrets are the passwords of a room, by role. In dialects that have only a PIN, the PIN is the speaker password.
type Secrets struct {
	// Password for listeners, who can only watch and chat. Empty: none.
	Listener bridge.Secret
	// Password for speakers, who can also send audio and video. Empty: none.
	Speaker bridge.Secret
	// Password for moderators, who can also mute, kick and lock. Empty: none.
	Moderator bridge.Secret
}

// Dialect says how clients reach each dialect. An entry also takes the dialect's own keys, listed as
// dialects.NAME.KEY.
type Dialect struct {
	// Name of the dialect that this entry configures.
	Name string
	// Enable the dialect. If the file has a dialects list, dialects that are not in it are disabled.
	Enabled bool
	// Host names on the shared listener for which this dialect is served at the root path. Empty: none.
	Hosts []string
	// Address and port of a separate listener that serves this dialect at its root path. Empty: none.
	Listen string
	// Path prefix of the dialect on the shared listener, one segment. Empty: the dialect's name.
	Prefix string

	// Settings is the dialect's own section, not yet decoded; see Config.Section.
	Settings map[string]any `yaml:"-"`
}

// Lobby is the web page at the root of the shared listener.
type Lobby struct {
	// Serve the lobby page.
	Enabled bool
	// Show the list of rooms, except unlisted ones and secret names, to every visitor of the lobby page.
	Rooms bool
	// Name of the site, shown in the page's header and in the browser's tab.
	Title string
	// Path of an SVG, PNG, JPEG or WebP file of at most 1 MiB, shown beside the title. Empty: Dragoman's icon.
	Logo string
	// URL of the site's legal notice, linked on the lobby, the hosts' page and the player. Empty: no link.
	LegalNotice string
	// URL of the site's privacy policy, linked on the same pages. Empty: no link.
	PrivacyPolicy string
	// Let every account sign in to create rooms, mail invitations and record its meetings. On in development mode.
	SignIn bool
	// User file for signing in. Empty: the user file or the callback of asn, or else of NkMEDIA.
	UserFile string
	// Client ID for signing in at oidc.issuer; one of oidc.client_ids. Its redirect URI is http.public_url plus
	// /lobby/home/oidc/callback. Empty: no sign-in with OpenID Connect.
	ClientID string
	// Client secret for client_id. Empty: a public client.
	ClientSecret bridge.Secret
	// Further scopes to request for client_id, if the issuer needs one to send oidc.host_claim.
	Scopes []string
	// Time after which a user must sign in again. Must be positive.
	LoginLife time.Duration
	// Interval at which a signed-in account is checked again with the identity provider. 0: never, and no refresh token is requested.
	Recheck time.Duration
	// Number of stored rooms and meetings at which a user can create no more on the page. Must be positive.
	MaxRooms int
	// Number of a room's links at which its owner can create no more. Must be positive.
	MaxLinks int
}

// Log is the log, which is written to standard error.
type Log struct {
	// Minimum log level. One of: debug, info, warn, error.
	Level string
	// Log levels for individual components, such as media=debug. Components: each dialect, admin, sip, whip, media,
	// turn, store, mail, cluster, webhooks, recorder and traces. Empty: log.level applies to all.
	Parts []string
	// Log format. auto selects text on a terminal and JSON otherwise. One of: auto, text, json.
	Format string
}

// Drain is the graceful shutdown of a node, after SIGINT, SIGTERM or "dragoman node drain".
type Drain struct {
	// How long running meetings may continue after a drain starts. The remaining clients are then disconnected, in
	// a cluster too. 0: do not wait. The service manager must wait for timeout plus spread: systemd kills the
	// process after 90 s unless TimeoutStopSec is longer or the unit has Type=notify, Docker after 10 s
	// (stop_grace_period), Kubernetes after 30 s (terminationGracePeriodSeconds).
	Timeout time.Duration
	// Period over which the remaining clients are disconnected, so that they do not all reconnect in the same
	// second. 0: disconnect all immediately.
	Spread time.Duration
}

// Store is the database for persistent data: accounts, meetings, rooms and invites.
type Store struct {
	// Database URL: sqlite:/path/to/file or postgres://user:password@host:5432/database. Empty: a SQLite file in
	// data_dir.
	URL bridge.Secret
	// Encryption key, at least 16 bytes, for room passwords and tickets in the database. It also
	// protects clients' IDs and tokens. All nodes that share a database need the same key. Empty: derived from a
	// key that is generated in data_dir.
	Key bridge.Secret
	// The key that store.key replaces, needed until "dragoman store rotate-key" has run. Empty: none.
	PreviousKey bridge.Secret
	// Maximum number of this node's connections to PostgreSQL. 0: the running nodes share 80% of the lowest
	// connection limit of the server, the database and the user, with 2 to 16 each.
	MaxConnections int
	// Start without data_dir and store.url, as development mode does. Rooms, passwords, links and bans are then lost
	// on exit.
	Temporary bool
}

// OIDC is the OpenID Connect identity provider that authenticates users. In development mode without a provider,
// every token is accepted.
type OIDC struct {
	// Issuer URL, exactly as it appears in the provider's tokens. Empty: OIDC login is disabled.
	Issuer string
	// Short name of the issuer, used in user IDs. It must never change. Empty: the host name of issuer.
	Name string
	// OAuth client IDs that are accepted as the audience of ID tokens. Required if issuer is set.
	ClientIDs []string `yaml:"client_ids"`
	// Accepted audiences of access tokens: this server's names at the issuer. Empty: any of client_ids.
	Audience []string
	// Claims that an ID token must contain. The lobby also accepts them from UserInfo. Empty: sub in the lobby; email, given_name
	// and family_name in the dialects.
	Required []string
	// Treat email addresses as verified even without the email_verified claim. Enable this only if users cannot
	// choose their address, because access to meetings is granted by address.
	TrustMail bool
	// Claim that decides which of the issuer's accounts may create rooms and meetings, such as groups or
	// realm_access.roles. Empty: all may.
	HostClaim string
	// Values of host_claim, of which a host needs one. Set both or neither.
	HostValues []string
	// Client ID for introspection of access tokens (RFC 7662). Empty: no introspection, and access tokens must be
	// JWTs.
	IntrospectID string
	// Client secret for introspect_id. Set both or neither.
	IntrospectSecret bridge.Secret
	// Tolerated clock skew between the issuer and this host. 0: 1m.
	Skew time.Duration
	// Timeout for requests to the issuer. Must be positive.
	Timeout time.Duration
}

// Limits are resource limits for the node and its clients. Unless stated otherwise, 0 selects each dialect's own
// default, which suits its clients.
type Limits struct {
	// Maximum size of a signalling frame from a client. 0: the dialect's default.
	Frame Size
	// Average signalling frames per second allowed for each client. Excess frames are delayed. 0: the dialect's
	// default.
	Rate float64
	// Number of signalling frames that a client may send in a burst above rate. 0: the dialect's default.
	Burst int
	// Timeout for writing a signalling frame to a client. 0: the dialect's default.
	Write time.Duration
	// Timeout for a client's first frame after it connects. 0: the dialect's default; negative: no timeout.
	FirstFrame time.Duration
	// Timeout for a client to join a room after it connects. 0: the dialect's default; negative: no timeout.
	Join time.Duration
	// Maximum size of the reliable data channel messages queued for one client. Senders are paused well below this
	// limit; a client that exceeds it is disconnected. 0: 16MiB.
	DataBuffer Size
	// Time in which a client whose data channel has paused senders must read 128 KiB, or be disconnected. 0: 10s.
	DataStall time.Duration
	// Maximum number of concurrent connections on all public listeners together. Further connections get status
	// 503. The node refuses joins before that; see load.busy. 0: no limit.
	Connections int
	// Maximum number of concurrent rooms on this node. 0: 10000.
	Rooms int
	// Maximum number of empty rooms created by one user or one IP address. 0: 1000.
	UnusedRooms int
	// Maximum number of peer connections of one participant. Clients of all dialects but LiveKit need one for each
	// camera and screen that they receive; the meeting view does not. 0: 512.
	PeerConnections int
	// Number of cameras that an Ahoy, NkMEDIA or Spreed client receives as video: those of the most recent speakers.
	// The others show a still every 5 seconds. Screens do not count. 0: no limit.
	LiveCameras int
	// Maximum number of breakout rooms of one room. Each also counts towards limits.rooms while it is used. 0: 100.
	BreakoutRooms int
}

// Brake is the rate limit for failed logins and wrong room passwords, per IP address and per room. It is disabled
// in development mode, where all clients have the same address.
type Brake struct {
	// Failed attempts from one IP address within window after which the address is throttled. IPv6 addresses are
	// grouped by /64. 0: 10.
	Failures int
	// Failed attempts on one room within window, from any addresses, after which a single further failure
	// throttles an address. 0: 100.
	RoomFailures int
	// Period over which failed attempts are counted. 0: 1m.
	Window time.Duration
	// How long an address stays throttled after its last failed attempt. 0: 5m.
	Pause time.Duration
	// Maximum number of addresses and rooms that the rate limiter tracks. 0: 20000.
	Size int
}

// Runtime is the tuning of the Go runtime.
type Runtime struct {
	// Soft memory limit, near which the garbage collector runs more often. It is also the capacity for the node's
	// load. 0: GOMEMLIMIT or, without it, 90% of the memory of the container or host.
	Gomemlimit Size
	// Heap growth between two garbage collections, in percent. 0: use GOGC, or adapt between 50 and 200 if that is unset.
	Gogc int
}

// Default returns the defaults of a node that has a configuration file.
func Default() Config {
	return Config{
		HTTP: HTTP{
			Listen: ":8080", ProxyHeader: "auto", HeaderTimeout: 10 * time.Second, HeaderSize: 64 << 10,
			BodyTimeout: time.Minute, IdleTimeout: 2 * time.Minute, MaxUnidentified: 4096,
		},
		TLS:     TLS{Mode: "off"},
		Admin:   Admin{Listen: "127.0.0.1:9090"},
		Media:   onAllInterfaces(media.Default()),
		Lobby:   Lobby{Enabled: true, Title: "Dragoman", LoginLife: 24 * time.Hour, Recheck: 5 * time.Minute, MaxRooms: 10_000, MaxLinks: 1000},
		Log:     Log{Level: "info", Format: "auto"},
		Drain:   Drain{Timeout: 30 * time.Minute, Spread: time.Minute},
		Cluster: cluster.DefaultSettings(),
		Relay:   relay.DefaultSettings(),
		OIDC:    OIDC{Skew: time.Minute, Timeout: 5 * time.Second},
		Mail:    notify.DefaultConfig(),
		Traces:  Traces{SampleRatio: 1, Queue: 4096},
		Limits:  Limits{Rooms: 10_000, UnusedRooms: 1000, PeerConnections: 512, BreakoutRooms: 100},
		Budget:  defaultBudget(),
		Load:    Capacity{Busy: 0.75, Full: 0.9},
		Brake: Brake{
			Failures: 10, RoomFailures: 100, Window: time.Minute, Pause: 5 * time.Minute, Size: 20_000,
		},
		Languages:   []string{"en"},
		WHIP:        WHIP{MaxSessions: 1000, MaxKeys: 10_000},
		SIP:         defaultSIP(),
		Recorder:    defaultRecorder(),
		Transcripts: Transcripts{FileSize: 64 << 20, TotalSize: 1 << 30, Taps: 8, Buffer: 8 << 20, History: 32 << 10},
	}
}

// onAllInterfaces makes the media ports listen on all addresses of the host.
func onAllInterfaces(m media.Config) media.Config {
	m.UDP, m.TCP = ":7000", ":7000"
	return m
}

// Development returns the defaults of a node without a configuration file: all listeners are on loopback, and
// draining takes one second.
func Development() Config {
	c := Default()
	c.Dev = true
	c.History.Retention = devHistoryRetention
	c.HTTP.Listen = "127.0.0.1:8080"
	c.Media = media.Default()
	c.Lobby.Rooms, c.Lobby.SignIn = true, true
	c.Transcripts.Live = true
	c.WHIP.Enabled = true
	c.Cluster.Bind, c.Cluster.Link.Listen = "127.0.0.1:7946", "127.0.0.1:7947"
	c.Drain = Drain{Timeout: time.Second}
	c.SIP.RTPPorts = ""
	c.Budget = Budget{} // all clients have the same address
	c.Load.Cores = -1   // the demo and tests run their clients in the same process
	return c
}
