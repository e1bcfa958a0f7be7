package spreed

import (
	"encoding/json"
	"html/template"
	"net/http"
	"net/url"
	"path"
	"strings"

	"dragoman/dialects"
)

// settings is what the web client is told of the server (PROTOCOL.md 1.1).
type settings struct {
	Title                  string
	S, B                   string
	Token                  string
	Renegotiation          bool
	StunURIs, TurnURIs     []string
	Tokens                 bool
	Version                string
	UsersEnabled           bool
	UsersAllowRegistration bool
	UsersMode              string
	DefaultRoomEnabled     bool
	Plugin                 string
	AuthorizeRoomCreation  bool
	AuthorizeRoomJoin      bool
	Modules                []string
}

// assetPath is where the page finds its assets. A version in it would only have to
// be dropped again.
const assetPath = "static"

// settings are those of the configuration; the rest depends on who asks.
func (c *Config) settings() settings {
	u := c.Users
	out := settings{
		Title: c.Title, S: assetPath, B: "/", StunURIs: []string{}, TurnURIs: []string{}, Tokens: len(c.Codes) > 0, Version: c.Version,
		UsersEnabled: u.Enabled, UsersAllowRegistration: u.Enabled && u.AllowRegistration,
		DefaultRoomEnabled: c.DefaultRoom != "", Plugin: c.Plugin, Modules: c.Modules,
		AuthorizeRoomCreation: u.Enabled && u.AuthorizeRoomCreation, AuthorizeRoomJoin: u.Enabled && u.AuthorizeRoomJoin,
	}
	if u.Enabled {
		out.UsersMode = u.Mode
	}
	return out
}

func (s *server) settings(r *http.Request) settings {
	c := s.cfg.settings()
	c.B, c.Token = s.root(r).Path, s.ids.mac("spreed-server", nil)
	return c
}

// frame is the data of the page templates, under the names that the client's scripts expect.
// ExtraDHead and ExtraDBody are empty: operators edit the templates instead.
type frame struct {
	App                    string
	Cfg                    settings
	Host                   string
	Ssl, Csp               bool
	Languages              []string
	Room                   string        `json:"-"`
	Scheme                 string        `json:"-"`
	Origin                 string        `json:",omitempty"`
	S                      string        `json:",omitempty"`
	ExtraDHead, ExtraDBody template.HTML `json:"-"`
}

func (s *server) frame(r *http.Request) frame {
	root := s.root(r)
	return frame{
		App: "main", Cfg: s.settings(r), Host: root.Host, Ssl: root.Scheme == "https", Scheme: root.Scheme,
		Languages: languages(r.Header.Get("Accept-Language")), Room: strings.TrimPrefix(r.URL.Path, "/"), S: assetPath,
	}
}

// root returns the URL at which this request reached the dialect, so that a page and its assets
// have one origin. A host without a port means a proxy, whose scheme is that of the public
// address.
func (s *server) root(r *http.Request) *url.URL {
	o, base := s.env.Outside, dialects.Base(r)
	if known := o.Root(r); known != nil && known.Path == base {
		return known
	}
	root := &url.URL{Scheme: scheme(r), Host: r.Host, Path: base}
	if o.Public != nil && root.Port() == "" {
		root.Scheme = o.Public.Scheme
	}
	return root
}

// room serves the page of a room: any path that is nothing else (PROTOCOL.md 1).
func (s *server) room(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	secure(w, s.policy(s.root(r)))
	s.render(w, s.pages.page, s.frame(r))
}

// asset serves static/…. A ver= segment only makes the file cacheable for a year.
func (s *server) asset(w http.ResponseWriter, r *http.Request) {
	rest := r.PathValue("path")
	if version, tail, ok := strings.Cut(rest, "/"); ok && strings.HasPrefix(version, "ver=") {
		rest = tail
		w.Header().Set("Cache-Control", "public, max-age=31536000")
	}
	if s.pages.static == nil || rest == "" || strings.HasSuffix(rest, "/") {
		http.NotFound(w, r)
		return
	}
	secure(w, "") // the page's policy holds
	q := r.Clone(r.Context())
	q.URL.Path, q.URL.RawPath = path.Join("/", rest), ""
	s.pages.static.ServeHTTP(w, q)
}

// scheme returns how the page is reached: http or https.
func scheme(r *http.Request) string {
	switch p := r.Header.Get("X-Forwarded-Proto"); {
	case p == "http" || p == "https":
		return p
	case r.TLS != nil:
		return "https"
	}
	return "http"
}

// wellKnown tells the iOS client where the server is.
func (s *server) wellKnown(w http.ResponseWriter, r *http.Request) {
	s.json(w, http.StatusOK, map[string]string{"spreed-webrtc_endpoint": strings.TrimSuffix(s.root(r).String(), "/")})
}

// json writes a document of the REST API: indented (PROTOCOL.md 1).
func (s *server) json(w http.ResponseWriter, status int, v any) {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		s.env.Log.Error("encode", "err", err)
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	if w.Header().Get("Content-Type") == "" {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n')) // the client may be gone
}
