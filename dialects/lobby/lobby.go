// Package lobby serves the web page at the root of the shared listener. Its meeting view connects to package
// meeting. Its developer view has a small client for each dialect, which speaks the real protocol.
package lobby

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/internal/assets"
	"dragoman/dialects/lobby/meeting"
)

// Config holds the lobby's dependencies.
type Config struct {
	// Dialects returns the mounted dialects, in the order in which the page offers them.
	Dialects func() []Dialect
	// Rooms returns the rooms that the page lists. If it is nil, the page lists none.
	Rooms func(context.Context) ([]bridge.Info, error)
	// JoinMethods returns the address of a room for each dialect.
	JoinMethods func(r *http.Request, room bridge.RoomID) []JoinMethod
	// Lookup returns a room that is running or defined.
	Lookup func(context.Context, bridge.RoomID) (bridge.Info, error)
	// Link checks the key of an operator's link, and returns NotFound for an invalid one. For a moderator link, it
	// returns the key for guests.
	Link func(ctx context.Context, room bridge.RoomID, key bridge.Secret) (guestKey string, err error)
	// Meeting returns the server of the meeting view for a dialect's own host name or listener, or for "" that of the
	// shared listener.
	Meeting func(dialect string) *meeting.Server
	// Title and Logo identify the site in the page's header.
	Title string
	Logo  Logo
	// LegalNotice and PrivacyPolicy are URLs that the pages link to. Each may be empty.
	LegalNotice, PrivacyPolicy string
	// Version is shown on the page.
	Version string
	// Dev enables development mode, in which the page signs LiveKit tokens itself and links to the developer view.
	Dev bool

	meeting *meeting.Server // of this listener
}

const meetingPath = "/lobby/meeting"

// Dialect is a dialect that a visitor may choose.
type Dialect struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Path  string `json:"path"` // the dialect's root on this listener, with a slash at both ends
	// Creates reports whether visitors can create rooms through the dialect without an account.
	Creates bool `json:"creates"`
}

// JoinMethod is the address of a room for the clients of one dialect.
type JoinMethod struct {
	Dialect string `json:"dialect"`
	How     string `json:"how"`
	URL     string `json:"url"`
	Room    string `json:"room,omitempty"` // the value to enter in the client; empty if the URL contains it
	Code    string `json:"code,omitempty"` // the invitation code to enter in the client
}

//go:embed page
var files embed.FS

// Speaks reports whether the page has a client for a dialect.
func Speaks(dialect string) bool {
	code, err := files.ReadFile("page/" + dialect + ".js")
	return err == nil && bytes.Contains(code, []byte("\nexport class Client "))
}

// New returns the handler of the page and its assets. It serves "/", "/lobby/" and "/invite/", and implements
// dialects.Lobby.
func New(cfg Config) (http.Handler, error) {
	cfg.meeting = cfg.Meeting("")
	texts := cfg.meeting.Env.Catalog
	return newLobby(cfg, assets.New(files, "lobby/", assets.Texts(texts, "page."), assets.ServerTexts(texts))), nil
}

type lobby struct {
	http.Handler
	cfg  Config
	page *assets.Page
}

func newLobby(cfg Config, page *assets.Page) lobby {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		page.Serve(w, r, assets.Index)
	})
	mux.HandleFunc("GET /lobby/{file}", func(w http.ResponseWriter, r *http.Request) {
		switch path.Ext(r.PathValue("file")) {
		case ".js", ".css", ".svg":
			page.Serve(w, r, r.PathValue("file"))
		default:
			http.NotFound(w, r)
		}
	})
	mux.Handle("GET "+meetingPath, cfg.meeting)
	mux.HandleFunc("GET /lobby/server.json", cfg.server)
	mux.HandleFunc("GET /lobby/card.json", cfg.card)
	mux.HandleFunc("GET /lobby/room.json", cfg.room)
	mux.HandleFunc("GET /lobby/logo", cfg.Logo.serve)
	mux.HandleFunc("GET /invite/{code}", redirectInvite)
	return lobby{withSecurityHeaders(mux), cfg, page}
}

// redirectInvite redirects an invitation link to the page, which then does not ask for a room.
func redirectInvite(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Location", "../?invite="+url.QueryEscape(r.PathValue("code")))
	w.WriteHeader(http.StatusFound)
}

// Of returns a page that offers only one dialect, for that dialect's own host name or listener.
func (l lobby) Of(dialect string) http.Handler {
	cfg := l.cfg
	cfg.meeting = cfg.Meeting(dialect)
	cfg.Dialects = func() []Dialect {
		for _, d := range l.cfg.Dialects() {
			if d.Name == dialect {
				d.Path = "/"
				return []Dialect{d}
			}
		}
		return nil
	}
	return newLobby(cfg, l.page)
}

// Welcomes reports whether a request at a dialect's root is for the page or its assets: it comes from a browser or
// an invitation link. Other requests, such as health checks, go to the dialect.
func (l lobby) Welcomes(r *http.Request) bool {
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead, r.Header.Get("Upgrade") != "" && r.URL.Path != meetingPath:
		return false
	case r.URL.Path == "/":
		q := r.URL.Query()
		return q.Has("room") || q.Has("invite") || strings.Contains(r.Header.Get("Accept"), "text/html")
	}
	return strings.HasPrefix(r.URL.Path, "/lobby/") || strings.HasPrefix(r.URL.Path, "/invite/")
}

// withSecurityHeaders forbids foreign resources and framing.
func withSecurityHeaders(h http.Handler) http.Handler {
	policy := strings.Join([]string{
		"default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self' data:",
		"connect-src 'self'", "media-src 'self' blob:", "base-uri 'none'", "form-action 'self'", "frame-ancestors 'none'",
	}, "; ")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "no-referrer")
		w.Header().Set("Permissions-Policy", "camera=(self), microphone=(self), display-capture=(self)")
		w.Header().Set("Cache-Control", "no-cache")
		h.ServeHTTP(w, r)
	})
}

// server sends the dialects and rooms that the page offers.
func (c Config) server(w http.ResponseWriter, r *http.Request) {
	byName, creates := c.meeting.GuestRights()
	out := struct {
		Version  string    `json:"version"`
		Dialects []Dialect `json:"dialects"`
		Rooms    []string  `json:"rooms"`
		Dev      bool      `json:"development"`
		Title    string    `json:"title"`
		Logo     bool      `json:"logo"`
		ByName   bool      `json:"by_name"`
		Creates  bool      `json:"creates"`
		Legal    string    `json:"legal_notice,omitempty"`
		Privacy  string    `json:"privacy_policy,omitempty"`
	}{c.Version, []Dialect{}, []string{}, c.Dev, c.Title, c.Logo.data != nil, byName, creates, c.LegalNotice, c.PrivacyPolicy}
	for _, d := range c.Dialects() {
		if Speaks(d.Name) {
			out.Dialects = append(out.Dialects, d)
		}
	}
	if c.Rooms != nil {
		infos, err := c.Rooms(r.Context())
		if err != nil {
			http.Error(w, bridge.MessageOf(err), http.StatusServiceUnavailable)
			return
		}
		for _, i := range infos {
			if i.IsListedForClients() {
				out.Rooms = append(out.Rooms, string(i.ID))
			}
		}
	}
	reply(w, out)
}

// card sends the addresses of a room, which need not exist.
func (c Config) card(w http.ResponseWriter, r *http.Request) {
	room, err := bridge.Normalize(r.FormValue("room"))
	if err != nil {
		http.Error(w, bridge.MessageOf(err), http.StatusBadRequest)
		return
	}
	if env := c.meeting.Env; env.LooksRandom == nil || !env.LooksRandom(room) { // its capitals keep a random name out of lists
		room, _ = env.ResolveName(r.Context(), room) // after a failure, the card has the typed name
	}
	methods := []JoinMethod{}
	if c.JoinMethods != nil {
		methods = append(methods, c.JoinMethods(r, room)...)
	}
	reply(w, map[string]any{"room": room, "ways": methods})
}

func reply(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
