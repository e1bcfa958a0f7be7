package spreed

import (
	"encoding/json"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"dragoman/dialects"
)

// settings is the server configuration that the web client receives (PROTOCOL.md 1.1).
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

	// Added in 0.29. The fixed TURN credentials stay empty: Self has temporary ones.
	RoomNameCaseSensitive, LockedRoomJoinableWithPIN bool
	TurnUsername, TurnPassword                       string
}

// WithModule reports whether a module is enabled. A site's own templates can call it.
func (c settings) WithModule(name string) bool { return slices.Contains(c.Modules, name) }

// Ver returns the version that a site's own templates can add to URLs.
func (c settings) Ver() string { return c.Version }

// assetPath is the path of the page's assets. It has no ver= segment, which the asset handler would only strip
// again.
const assetPath = "static"

// settings returns the settings that do not depend on the request.
func (c *Config) settings() settings {
	u := c.Users
	out := settings{
		Title: c.Title, S: assetPath, B: "/", StunURIs: []string{}, TurnURIs: []string{}, Tokens: len(c.Codes) > 0, Version: c.Version,
		UsersEnabled: u.Enabled, UsersAllowRegistration: u.Enabled && u.AllowRegistration,
		DefaultRoomEnabled: c.DefaultRoom != "", Plugin: c.Plugin, Modules: c.Modules,
		AuthorizeRoomCreation: u.Enabled && u.AuthorizeRoomCreation, AuthorizeRoomJoin: u.Enabled && u.AuthorizeRoomJoin,
		RoomNameCaseSensitive: !c.IgnoreRoomCase, LockedRoomJoinableWithPIN: c.PinPrompt,
	}
	if u.Enabled {
		out.UsersMode = u.Mode
	}
	return out
}

func (s *server) settings(r *http.Request) settings {
	c := s.cfg.settings()
	c.B, c.Token = s.root(r).Path, s.serverToken()
	return c
}

// pageData is the input of the page templates, with the field names that the client's scripts expect.
type pageData struct {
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

func (s *server) newPageData(r *http.Request) pageData {
	root := s.root(r)
	return pageData{
		App: "main", Cfg: s.settings(r), Host: root.Host, Ssl: root.Scheme == "https", Scheme: root.Scheme,
		Languages: parseLanguages(r.Header.Get("Accept-Language")), Room: strings.TrimPrefix(r.URL.Path, "/"), S: assetPath,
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

// serveRoomPage serves a room's page, at any path that matches no other route (PROTOCOL.md 1).
func (s *server) serveRoomPage(w http.ResponseWriter, r *http.Request) {
	s.env.ReportUnsupported(r, Dialect{}.CheckHTTP(r.Method, r.URL.Path, nil).Name) // an API call without a route
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	setSecurityHeaders(w, s.policy(r))
	f := s.newPageData(r)
	f.Csp = s.cfg.ContentSecurityPolicy != "" && s.cfg.ContentSecurityPolicy != noPolicy
	s.render(w, s.pages.page, f)
}

func (s *server) serveAsset(w http.ResponseWriter, r *http.Request) {
	serveStatic(w, r, s.pages.static)
}

// serveStatic serves a file of dir, which may be nil. A ver= segment only makes the file cacheable for a year.
func serveStatic(w http.ResponseWriter, r *http.Request, dir fs.FS) {
	rest := r.PathValue("path")
	if version, tail, ok := strings.Cut(rest, "/"); ok && strings.HasPrefix(version, "ver=") {
		rest = tail
		w.Header().Set("Cache-Control", "public, max-age=31536000")
	}
	if dir == nil || rest == "" || strings.HasSuffix(rest, "/") {
		http.NotFound(w, r)
		return
	}
	setSecurityHeaders(w, "") // the page's Content-Security-Policy applies
	q := r.Clone(r.Context())
	q.URL.Path, q.URL.RawPath = path.Join("/", rest), ""
	http.FileServerFS(dir).ServeHTTP(w, q)
}

// scheme returns the scheme that the client used: http or https.
func scheme(r *http.Request) string {
	switch p := r.Header.Get("X-Forwarded-Proto"); {
	case p == "http" || p == "https":
		return p
	case r.TLS != nil:
		return "https"
	}
	return "http"
}

// serveWellKnown returns the server's URL, which the iOS client looks up.
func (s *server) serveWellKnown(w http.ResponseWriter, r *http.Request) {
	s.writeJSON(w, http.StatusOK, map[string]string{"spreed-webrtc_endpoint": strings.TrimSuffix(s.root(r).String(), "/")})
}

// writeJSON writes an indented REST API response (PROTOCOL.md 1).
func (s *server) writeJSON(w http.ResponseWriter, status int, v any) {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		s.env.Log.Error("could not encode REST API response", "err", err)
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	if w.Header().Get("Content-Type") == "" {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n')) // the client may have disconnected
}
