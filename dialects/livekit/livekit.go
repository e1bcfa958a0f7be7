// Package livekit speaks LiveKit's client protocol, number 17: protobuf over one WebSocket
// per client, with one PeerConnection or two. LiveKit's current clients join with it, and
// programs that were written around a LiveKit server manage rooms by RoomService.
//
// One goroutine per connection runs everything of the signalling (dialects.Serve), so there is
// no lock.
//
//	server    settings and routes; who may come in (door.go, token.go)
//	speaker   one connection: frames, the table of requests, joining, coming back (resume.go)
//	seat      one membership: who is here (view.go), what is told of it (render.go)
//	uplink    what the client sends
//	downlink  what it gets
//	chat      text streams, and what else goes over data channels (data.go)
//	service   RoomService
//	notifier  webhooks (webhook.go, roomwatch.go)
package livekit

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "livekit"

// Config is the dialect's own section.
type Config struct {
	// The API keys with which programs sign the tokens of clients, and ask RoomService. In development mode without any there is devkey, whose secret is the word secret.
	Keys []Key
	// Who joins a room that there is not opens it. Otherwise rooms are made by RoomService, by other dialects and in the configuration.
	Create bool
	// Names of rooms that token holders may share with clients that have no credential; * matches any text. In other rooms that a token or RoomService creates, clients of other dialects need an invitation code. In development mode all rooms are open.
	OpenRooms []string
	// Packets that may get lost which one client may send within a second, to all or to some. Those above are dropped.
	Lossy int
	// Maximum number of fields and list entries in one signalling request. A larger request is refused before it is decoded.
	MaxRequestElements int
	// Maximum size in bytes of the request that announces a track, with its name and layers.
	MaxTrackInfoBytes int
	// How long after an application has issued a token it is refreshed. A client stays connected beyond that, but needs a new token to reconnect. It never shortens the token's own lifetime.
	LoginLife time.Duration
	// Programs that get LiveKit's webhooks: about all rooms, and people of all dialects.
	Webhooks []Webhook
}

// Key is an API key.
type Key struct {
	// What the key is called: tokens say it as their issuer.
	Key string
	// What tokens are signed with.
	Secret bridge.Secret
}

// DefaultConfig is what holds where the section says nothing.
func DefaultConfig() Config {
	return Config{Create: true, Lossy: 500, MaxRequestElements: 30_000, MaxTrackInfoBytes: 16 << 10, LoginLife: 7 * 24 * time.Hour}
}

// Validate says which setting is wrong.
func (c Config) Validate() error {
	known := map[string]bool{}
	for i, k := range c.Keys {
		switch {
		case k.Key == "" || k.Secret == "":
			return fmt.Errorf("keys[%d]: give key and secret, or secret_file", i)
		case known[k.Key]:
			return fmt.Errorf("keys[%d].key: %q is there twice", i, k.Key)
		}
		known[k.Key] = true
	}
	if c.MaxRequestElements <= 0 || c.MaxTrackInfoBytes <= 0 {
		return errors.New("max_request_elements and max_track_info_bytes must be above zero")
	}
	if c.LoginLife <= 0 {
		return errors.New("login_life: must be positive")
	}
	if c.Lossy <= 0 {
		return errors.New("lossy: must be above zero")
	}
	return nil
}

// Dialect is the LiveKit dialect.
type Dialect struct{ webhooks []dialects.Webhook }

// New returns the dialect.
func New() *Dialect { return &Dialect{} }

// Name implements dialects.Dialect.
func (*Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect: clients ask for none.
func (*Dialect) Subprotocols() []string { return nil }

// server is what all connections and requests have.
type server struct {
	cfg       Config
	env       dialects.Env
	openRooms *regexp.Regexp // nil: none
}

// Mount implements dialects.Dialect.
func (d *Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	if env.Dev && len(cfg.Keys) == 0 {
		cfg.Keys = []Key{{"devkey", "secret"}}
	}
	if len(cfg.Keys) == 0 {
		env.Log.Info("nobody can join: there is no API key", "set", "dialects.livekit.keys")
	}
	for i, w := range cfg.Webhooks {
		key, err := w.signer(cfg.Keys)
		if err != nil {
			return fmt.Errorf("webhooks[%d].%w", i, err)
		}
		d.webhooks = append(d.webhooks, dialects.Webhook{URL: w.URL, Queue: w.Queue, Sign: key.sign})
	}
	openRooms, err := compileOpenRooms(cfg.OpenRooms)
	if err != nil {
		return fmt.Errorf("open_rooms: %w", err)
	}
	(&server{cfg: cfg, env: env, openRooms: openRooms}).mount(mux)
	return nil
}

// mount adds the routes (PROTOCOL.md 2).
func (d *server) mount(mux dialects.Mux) {
	mux.Handle("/rtc", open(d.connect(false)))
	mux.Handle("/rtc/v1", open(d.connect(true)))
	mux.Handle("/rtc/validate", open(d.validate(false)))
	mux.Handle("/rtc/v1/validate", open(d.validate(true)))
	mux.Handle("/{$}", open(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("OK")) })) // who does not wait for it does not get it
	mux.Handle(livekit.RoomServicePathPrefix, open(d.service().ServeHTTP))
}

// Limits of a connection. A client says for each picture on its page how large it is, three
// times at once (PROTOCOL.md 18.5).
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1 << 20, Rate: 100, Burst: 1000, Ping: 10 * time.Second, Pong: 45 * time.Second,
		First: -1, // Go's SDK may have nothing to say
	}
}

// open lets pages of all origins ask, and read what they are refused with (PROTOCOL.md 2).
func open(h http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		head := w.Header()
		head.Set("Access-Control-Allow-Origin", "*")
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
