package entries

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/config"
	"dragoman/dialects/all"
	"dragoman/dialects/transcript"
	"dragoman/e2e/node"
	"dragoman/e2e/transcript/replay"
)

// site is a node in virtual time. It implements replay.World for clients that reach addr by the name host.
type site struct {
	*testing.T
	virtual         *node.Virtual
	node            *node.Node
	dir, addr, host string
}

func withSite(t *testing.T, host string, test func(s *site)) {
	synctest.Test(t, func(t *testing.T) { test(&site{T: t, virtual: node.NewVirtual(t), dir: t.TempDir(), host: host}) })
}

func (s *site) Dial(ctx context.Context) (net.Conn, error) {
	return s.virtual.Outside.DialContext(ctx, "tcp", s.addr)
}

func (s *site) Base() *url.URL { return &url.URL{Scheme: "http", Host: s.host} }

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// write creates a file beside the configuration, and returns its path.
func (s *site) write(name, text string) string {
	name = filepath.Join(s.dir, name)
	s.must(os.MkdirAll(filepath.Dir(name), 0o700))
	s.must(os.WriteFile(name, []byte(text), 0o600))
	return name
}

// readExample returns a YAML block of a dialect's page.
func (s *site) readExample(dialect string, index int) string {
	return s.readYAML("reference/dialects/"+dialect+".md", index)
}

// readYAML returns a YAML block of a page of the manual.
func (s *site) readYAML(name string, index int) string {
	page, err := os.ReadFile("../../docs/" + name)
	s.must(err)
	return regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1)[index][1]
}

// start starts the node. edits are pairs of old and new text of the configuration.
func (s *site) start(text string, edits ...string) {
	s.Helper()
	edits = append(edits, "/var/lib/dragoman", filepath.Join(s.dir, "data"), "/etc/dragoman", s.dir)
	o := config.Options{File: s.write("dragoman.yaml", strings.NewReplacer(edits...).Replace(text))}
	for _, e := range all.List() {
		o.Sections = append(o.Sections, config.Section{Name: e.New().Name(), Listen: e.Listen, Config: e.Config})
	}
	loaded, err := config.Load(o)
	s.must(err)
	s.node = s.virtual.Start(s.T, node.Options{Level: slog.LevelWarn, Config: func(c *config.Config) {
		loaded.HTTP.Listen, loaded.Admin.Listen, loaded.Media, loaded.Load = c.HTTP.Listen, c.Admin.Listen, c.Media, c.Load
		*c = loaded.Config
	}})
	s.addr = s.node.Ports().HTTP
}

// play plays the steps of a transcript, and tolerates additional fields and frames.
func (s *site) play(dialect string, steps ...string) {
	s.Helper()
	script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"` + dialect + `","title":"steps"}` + "\n" + strings.Join(steps, "\n")))
	s.must(err)
	if err := replay.Try(s.Context(), script, s, replay.Options{}).Failure(); err != nil {
		s.Error(err)
	}
}

func dial(who, path string) string  { return `{"who":"` + who + `","do":"dial","path":"` + path + `"}` }
func send(who, msg string) string   { return `{"who":"` + who + `","dir":">","msg":` + msg + `}` }
func expect(who, msg string) string { return `{"who":"` + who + `","dir":"<","msg":` + msg + `}` }
func get(path, want string) string {
	return `{"do":"http","method":"GET","path":"` + path + `","expect":` + want + `}`
}
