// Package livekit implements version 17 of LiveKit's client protocol: protobuf over one WebSocket per client, with
// one or two peer connections. Current LiveKit SDKs can join, and applications written for a LiveKit server can
// manage rooms through RoomService.
//
// All signalling of a connection runs in one goroutine (dialects.Serve), without locks. The main types are:
//
//	server        configuration, routes and admission (connect.go, token.go)
//	connHandler   one connection: frames, request dispatch, join and resume (resume.go)
//	membership    one participant's view of the room (view.go) and the events sent to it (render.go)
//	uplink        the tracks that the client publishes
//	downlink      the tracks that the client subscribes to
//	dataChannels  chat and other data packets (chat.go, data.go)
//	service       RoomService
//	ingressService the Ingress service, whose encoders Env.WHIP serves (whip.go)
//	webhookEvents the webhooks of one change of a room
package livekit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/agents"
	"dragoman/dialects/livekit/egress"
	"dragoman/dialects/livekit/internal/api"
)

// Name is the name of the dialect.
const Name = api.Name

// Config is the dialects.livekit section of the configuration.
type Config struct {
	// API keys with which applications sign client tokens and call RoomService. If the list is empty in
	// development mode, the key devkey with the secret "secret" is accepted. A reload applies changes.
	Keys []Key
	// Create a room when a client joins one that does not exist. If false, rooms must be created by RoomService,
	// by other dialects or in the configuration.
	Create bool
	// Names of rooms that token holders may share with clients that have no credential; * matches any text. In other rooms that a token or RoomService creates, clients of other dialects need an invitation code. In development mode all rooms are open.
	OpenRooms []string
	// Confine applications to the rooms that they have created and those in open_rooms. This applies to tokens, webhooks, all services and agents. If false, an application sees and can end every meeting. In development mode the default is false.
	OwnRoomsOnly bool
	// Named room settings, which CreateRoom and tokens select with room_preset.
	RoomPresets []RoomPreset
	// Maximum number of lossy data packets, including those of data tracks, that one client may send per second. Further packets are dropped.
	Lossy int
	// A client that reads reliable data more slowly than this, in bit/s, loses packets instead of being disconnected. This is LiveKit's datachannel_slow_threshold; 0 never drops a packet.
	SlowDataBitrate int
	// Maximum total size of one participant's data blobs, at most 128 KiB. 0 disables them.
	MaxDataBlobBytes bridge.Size
	// Maximum number of fields and list entries in one signalling request. A larger request is refused before it is decoded.
	MaxRequestElements int
	// Maximum size of the request that announces a track, with its name and layers.
	MaxTrackInfoBytes bridge.Size
	// Maximum number of tracks that one client receives, at most 1500. Beyond it, video is left out before audio.
	MaxTracks int
	// Maximum number of SIP trunks and dispatch rules that can be created through the API.
	MaxSIPRoutes int `yaml:"max_sip_routes"`
	// How long the server keeps refreshing a token, counted from when the application issued it. A client stays
	// connected beyond that, but needs a new token to reconnect. This never shortens the token's own lifetime.
	LoginLife time.Duration
	// Receivers of LiveKit-format webhooks. Events cover the participants of all dialects, in the rooms that own_rooms_only permits.
	Webhooks []Webhook
	// Workers of LiveKit's agents framework.
	Agents agents.Config
}

// Key is an API key.
type Key struct {
	// Name of the API key. Tokens carry it as their issuer (iss).
	Key string
	// Secret that signs the tokens.
	Secret bridge.Secret
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{
		Create: true, OwnRoomsOnly: true, Lossy: 500, MaxRequestElements: 30_000, MaxTrackInfoBytes: 16 << 10, LoginLife: 7 * 24 * time.Hour,
		MaxTracks: 600, MaxDataBlobBytes: 64 << 10, MaxSIPRoutes: 1000, Agents: agents.Config{MaxDispatches: 32, MaxJobs: 1000},
	}
}

// Validate returns an error that names the first invalid setting.
func (c Config) Validate() error {
	known := map[string]bool{}
	for i, k := range c.Keys {
		switch {
		case k.Key == "" || k.Secret == "":
			return fmt.Errorf("keys[%d]: key and secret (or secret_file) are required", i)
		case known[k.Key]:
			return fmt.Errorf("keys[%d].key: duplicate key %q", i, k.Key)
		}
		known[k.Key] = true
	}
	if c.MaxRequestElements <= 0 || c.MaxTrackInfoBytes <= 0 {
		return errors.New("max_request_elements and max_track_info_bytes must be positive")
	}
	if c.MaxTracks <= 0 || c.MaxTracks > highestMaxTracks {
		return fmt.Errorf("max_tracks: must be between 1 and %d", highestMaxTracks)
	}
	if c.MaxSIPRoutes < 0 {
		return errors.New("max_sip_routes: must not be negative")
	}
	if c.LoginLife <= 0 {
		return errors.New("login_life: must be positive")
	}
	return cmp.Or(c.validateData(), validatePresets(c.RoomPresets), c.Agents.Validate())
}

func (c Config) validateData() error {
	switch {
	case c.Lossy <= 0:
		return errors.New("lossy: must be positive")
	case c.SlowDataBitrate < 0:
		return errors.New("slow_data_bitrate: must not be negative")
	case c.MaxDataBlobBytes < 0 || c.MaxDataBlobBytes > 128<<10: // a blob must fit into a room message
		return errors.New("max_data_blob_bytes: must be between 0 and 128 KiB")
	}
	return nil
}

// Shares reports whether OpenRooms has a room.
func (c Config) Shares(room bridge.RoomID) bool {
	open, _ := api.CompilePatterns(c.OpenRooms) // Mount reports the error
	return api.Rooms{Open: open}.IsOpen(room)
}

// sendBuffer returns bridge.PeerOptions.SendBuffer: the bytes that the slowest client reads in four seconds. The
// engine's default would hold minutes of data that can no longer be dropped.
func (c Config) sendBuffer() int { return c.SlowDataBitrate / 8 * 4 }

// Dialect is the LiveKit dialect.
type Dialect struct {
	egress.Hooks
	webhooks []dialects.Webhook
	keys     keyring
	rooms    api.Rooms
	agents   agents.Counts

	captionAgent func(context.Context, bridge.RoomID) error
}

// New returns the dialect.
func New() *Dialect { return &Dialect{} }

// Name implements dialects.Dialect.
func (*Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect. LiveKit uses no WebSocket subprotocol.
func (*Dialect) Subprotocols() []string { return nil }

// InScope reports whether applications may use a room; see Config.OwnRoomsOnly. The dialect must be mounted.
func (d *Dialect) InScope(room bridge.Info) bool { return d.rooms.InScope(room) }

// server is the state that all connections and requests share.
type server struct {
	cfg    Config
	env    dialects.Env
	keys   *keyring // replaces cfg.Keys
	rooms  api.Rooms
	agents *agents.Service
	egress *egress.Service

	companionKey []byte // set only by MountCompanions, whose server has no keys, rooms, agents or egress

	forcedRelays forcedRelays
	forwarders   atomic.Int64 // running on this node
}

// Policy implements dialects.Dialect.
func (*Dialect) Policy(env dialects.Env) dialects.Policy {
	c := DefaultConfig()
	_ = env.Config(&c)
	return dialects.Policy{Creates: c.Create, RoomNames: c.OpenRooms}
}

// Mount implements dialects.Dialect.
func (d *Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	cfg.OwnRoomsOnly = !env.Dev
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	cfg.Keys, d.keys.dev = cfg.EffectiveKeys(env.Dev), env.Dev
	d.keys.set(cfg)
	if len(cfg.Keys) == 0 {
		env.Log.Info("LiveKit clients cannot join: no API key is configured", "set", "dialects.livekit.keys")
	}
	for i, w := range cfg.Webhooks {
		key, err := w.signingKey(cfg.Keys)
		if err != nil {
			return fmt.Errorf("webhooks[%d].%w", i, err)
		}
		d.webhooks = append(d.webhooks, dialects.Webhook{URL: w.URL, Queue: w.Queue, RetryFor: w.RetryFor, Sign: d.keys.webhookSigner(key)})
	}
	openRooms, err := api.CompilePatterns(cfg.OpenRooms)
	if err != nil {
		return fmt.Errorf("open_rooms: %w", err)
	}
	rooms := api.Rooms{Host: env.Host, Dev: env.Dev, Open: openRooms, OwnOnly: cfg.OwnRoomsOnly, LogRefusal: newScopeLog(env)}
	d.rooms = rooms
	workers, err := agents.New(env, rooms, agents.Options{
		Config: cfg.Agents, Create: cfg.Create, MaxRequestElements: cfg.MaxRequestElements,
		Describe: describe,
	}, &d.agents)
	if err != nil {
		return fmt.Errorf("agents.rooms: %w", err)
	}
	if cfg.Agents.Captions != "" {
		d.captionAgent = workers.DispatchCaptions
	}
	(&server{cfg: cfg, env: env, keys: &d.keys, rooms: rooms, agents: workers, egress: egress.New(env, rooms, cfg.hasWebhook)}).registerRoutes(newReportingMux(mux, &env))
	return nil
}

// newScopeLog returns api.Rooms.LogRefusal. An application's response often does not show the reason.
func newScopeLog(env dialects.Env) func(bridge.RoomID) {
	const text = "LiveKit request refused: the room is closed to applications (dialects.livekit.own_rooms_only); to share it, list it in dialects.livekit.open_rooms"
	return func(room bridge.RoomID) {
		log := env.Log.Debug
		if env.Refusals.Allow(text) {
			log = env.Log.Info
		}
		log(text, "room", room)
	}
}

// registerRoutes registers the routes of PROTOCOL.md 2.
func (srv *server) registerRoutes(mux dialects.Mux) {
	srv.registerClientRoutes(mux, "")
	mux.Handle("/{$}", withCORS(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("OK")) })) // the client may have disconnected
	mux.Handle(livekit.RoomServicePathPrefix, withCORS(srv.serviceHandler(livekit.NewRoomServiceServer(service{srv})).ServeHTTP))
	mux.Handle(livekit.AgentDispatchServicePathPrefix, withCORS(srv.serviceHandler(livekit.NewAgentDispatchServiceServer(srv.agents)).ServeHTTP))
	mux.Handle(livekit.SIPPathPrefix, withCORS(srv.serviceHandler(livekit.NewSIPServer(sipService{srv})).ServeHTTP))
	mux.Handle("/agent", withCORS(srv.workerHandler))
	mux.Handle(joinedAgentPath, withCORS(srv.workerHandler))
	egressHandler := srv.serviceHandler(livekit.NewEgressServer(srv.egress)).ServeHTTP
	if srv.env.Recorder == nil {
		egressHandler = srv.unimplementedHandler(egress.RecordingOff)
	}
	mux.Handle(livekit.EgressPathPrefix, withCORS(egressHandler))
	srv.registerWHIP(mux)
	srv.registerUnimplemented(mux)
}

func (srv *server) registerClientRoutes(mux dialects.Mux, prefix string) {
	mux.Handle(prefix+"/rtc", withCORS(srv.connectHandler(false)))
	mux.Handle(prefix+"/rtc/v1", withCORS(srv.connectHandler(true)))
	mux.Handle(prefix+"/rtc/validate", withCORS(srv.validateHandler(false)))
	mux.Handle(prefix+"/rtc/v1/validate", withCORS(srv.validateHandler(true)))
}

// limits returns the connection limits. The burst is large because a client sends three track_setting requests for
// each video on its page in quick succession (PROTOCOL.md 18.5). A frame must hold the SDP of that many tracks.
func limits(tracks int) dialects.Limits {
	return dialects.Limits{
		Read: int64(1<<20 + tracks*sdpBytes[bridge.Video]), Rate: 100, Burst: 1000, Ping: 10 * time.Second, Pong: 45 * time.Second,
		First: -1, // the Go SDK may send nothing after it connects
	}
}

// withCORS allows requests from any origin, and lets pages read error responses (PROTOCOL.md 2). It does not
// allow credentials such as cookies.
func withCORS(h http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		head := w.Header()
		head.Set("Access-Control-Allow-Origin", cmp.Or(r.Header.Get("Origin"), "*"))
		head.Add("Vary", "Origin")
		if r.Method != http.MethodOptions {
			h(w, r)
			return
		}
		head.Set("Access-Control-Allow-Methods", "OPTIONS, HEAD, GET, POST, PATCH, DELETE")
		if asked := r.Header.Get("Access-Control-Request-Headers"); asked != "" {
			head.Set("Access-Control-Allow-Headers", asked)
		}
		head.Set("Access-Control-Max-Age", "86400")
		w.WriteHeader(http.StatusNoContent)
	})
}
