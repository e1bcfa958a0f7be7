package roomids

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/dialects/all"
	"dragoman/e2e/node"
)

const (
	domain   = "meet.example.org"
	password = "open sesame"                         // of all accounts and rooms
	secret   = "the-secret-of-all-keys-in-this-test" // of the admin API, LiveKit and the third party
)

// additions holds k3k's identity provider and the configured rooms.
const additions = `
oidc: {issuer: %q, client_ids: [%q]}
rooms:
  - {name: conf-open, title: Open office}
  - {name: conf-closed, title: Closed office, password: %[3]q}
  - {name: conf-lecture, title: Lecture hall, secrets: {speaker: %[3]q}}
  - {name: conf-chaired, title: Chaired office, secrets: {moderator: %[3]q}}
  - {name: conf-unlisted, title: Unlisted office, unlisted: true}
`

// site is a node with the configuration of "config init", which enables all dialects. Nora creates rooms, and Olaf is
// invited to none.
type site struct {
	*testing.T
	virtual   *node.Virtual // nil on real sockets
	node      *node.Node
	issuer    *oidctest.Issuer
	dir       string
	openRooms []string // of the LiveKit dialect
	more      string   // further configuration
	clients   int
}

func withSite(t *testing.T, test func(*site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, node.NewVirtual(t))
		s.start()
		test(s)
	})
}

func newSite(t *testing.T, v *node.Virtual) *site {
	s := &site{T: t, virtual: v, dir: t.TempDir(), openRooms: []string{"team", "fede*"}}
	var err error
	if v != nil {
		s.issuer, err = oidctest.Serve(v.Listen(t))
	} else {
		s.issuer, err = oidctest.Start()
	}
	s.must(err)
	t.Cleanup(func() { s.issuer.Stop() })
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) write(name, text string) string {
	name = filepath.Join(s.dir, name)
	s.must(os.WriteFile(name, []byte(text), 0o600))
	return name
}

func (s *site) loadConfig() config.Config {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	s.must(err)
	users := s.write("users", fmt.Sprintf("nora:%s Nora <nora@example.org>\nolaf:%[1]s Olaf <olaf@example.org>\n", hash))
	setup := config.Setup{Domain: domain, Proxy: "nginx", DataDir: filepath.Join(s.dir, "data"), Dialects: []config.SetupDialect{
		{Name: "ahoy", Create: new(true)},
		{Name: "asn", UserFile: users, Domain: domain},
		{Name: "k3k", Create: new(true)},
		{Name: "livekit", APIKey: "web", Secret: secret},
		{Name: "nkmedia", UserFile: users},
		{Name: "spreed", Create: new(true)},
	}}
	if len(setup.Dialects) != len(all.List()) {
		s.Fatal("the site lacks a dialect")
	}
	var text strings.Builder
	s.must(setup.Write(&text))
	fmt.Fprintf(&text, additions, s.issuer.URL(), oidctest.Frontend, password)
	o := config.Options{File: s.write("dragoman.yaml", strings.NewReplacer(
		"- name: asn\n", fmt.Sprintf("- name: asn\n    token_issuer: {name: %q, secret_file: %q}\n", thirdParty, s.write("issuer", secret)),
		"- name: livekit\n", fmt.Sprintf("- name: livekit\n    open_rooms: [\"%s\"]\n", strings.Join(s.openRooms, `", "`)),
		"- name: spreed\n", "- name: spreed\n    stats: true\n    global_room: reception\n",
	).Replace(text.String())+s.more)}
	for _, e := range all.List() {
		o.Sections = append(o.Sections, config.Section{Name: e.New().Name(), Listen: e.Listen, Config: e.Config})
	}
	loaded, err := config.Load(o)
	s.must(err)
	loaded.Lobby.Rooms, loaded.Admin.Keys = true, []config.AdminKey{{Name: "test", Key: secret}}
	return loaded.Config
}

func (s *site) start() {
	start, loaded := node.Start, s.loadConfig()
	if s.virtual != nil {
		start = s.virtual.Start
	}
	s.node = start(s.T, node.Options{Level: slog.LevelError, Config: func(c *config.Config) {
		loaded.HTTP.Listen, loaded.Admin.Listen, loaded.Media, loaded.Load = c.HTTP.Listen, c.Admin.Listen, c.Media, c.Load
		loaded.HTTP.MediaPort, loaded.HTTP.ReturnTo = c.HTTP.MediaPort, c.HTTP.ReturnTo
		*c = loaded
	}})
}

func (s *site) dial(string, string) (net.Conn, error) {
	if s.virtual != nil {
		return s.virtual.Outside.DialContext(s.Context(), "tcp", s.node.Ports().HTTP)
	}
	return new(net.Dialer).DialContext(s.Context(), "tcp", s.node.Ports().HTTP)
}

// settle outlasts the cached room lists and NkMEDIA's polls, which no event reports.
func (*site) settle() { <-time.After(3 * time.Second) }
