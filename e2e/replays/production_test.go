//go:build long

package replays

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/all"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript"
	"dragoman/media/synth"
)

const roomPassword = "sesame"

// names lists the accounts. The first is the host.
var names = strings.Fields("Olivia Ben Carla David Emma Farid Gus Hana Ivan Jana Kim Liv")

// passwordOf returns the password that the drivers send.
func passwordOf(name string) string { return "of " + name }

var userFile = sync.OnceValue(func() (text string) {
	for _, name := range names {
		text += fmt.Sprintf("%s:%s %[1]s <%[1]s@example.org>\n", name, string(gate.Hash(bridge.Secret(passwordOf(name)))))
	}
	return text
})

// production is a node with the configuration of config init.
type production struct {
	*site
	invite, address string // of a host's meeting
	moderatorKey    string // of an operator's room
	cookies         map[string]string
}

// startProduction starts a node. edits are pairs of old and new text of the configuration file.
func startProduction(t *testing.T, edits ...string) *production {
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	t.Cleanup(cancel)
	s := &site{T: t, ctx: ctx, room: "team", adminKey: strings.Repeat("admin", 8), liveKitSecret: strings.Repeat("secret", 8), values: map[string]string{}}
	dir := t.TempDir()
	users, file := filepath.Join(dir, "users"), filepath.Join(dir, "dragoman.yaml")
	var text strings.Builder
	s.must(config.Setup{
		Domain: "meet.example.org", Proxy: "caddy", DataDir: filepath.Join(dir, "data"), KeyHash: fmt.Sprintf("%x", sha256.Sum256([]byte(s.adminKey))),
		Dialects: []config.SetupDialect{
			{Name: "ahoy", Create: new(true)},
			{Name: "k3k", Create: new(false)},
			{Name: "spreed", Create: new(true)},
			{Name: "nkmedia", UserFile: users},
			{Name: "asn", UserFile: users, Domain: "meet.example.org"},
			{Name: "livekit", APIKey: "devkey", Secret: s.liveKitSecret},
		},
	}.Write(&text))
	text.WriteString("    open_rooms: [team, replay-*]\n")
	s.must(os.WriteFile(users, []byte(userFile()), 0o600))
	s.must(os.WriteFile(file, []byte(strings.NewReplacer(edits...).Replace(text.String())), 0o600))
	o := config.Options{File: file}
	for _, e := range all.List() {
		o.Sections = append(o.Sections, config.Section{Name: e.New().Name(), Listen: e.Listen, Config: e.Config})
	}
	loaded, err := config.Load(o)
	s.must(err)
	s.nodes = []*node.Node{node.Start(t, node.Options{Level: slog.LevelError, Config: func(c *config.Config) {
		loaded.HTTP.Listen, loaded.Admin.Listen, loaded.Media = c.HTTP.Listen, c.Admin.Listen, c.Media // loopback
		loaded.Load = c.Load                                                                           // the clients share the process
		loaded.Transcripts.Dir, loaded.Recorder.Dir, loaded.Recorder.FFmpeg = t.TempDir(), t.TempDir(), ""
		*c = loaded.Config
	}})}
	s.operator = node.Operator(s.nodes[0].Admin())
	s.operator.Key, s.operator.HTTP.Timeout = bridge.Secret(s.adminKey), testkit.Timeout
	for _, name := range names {
		s.values["account:"+name] = passwordOf(name)
	}
	return &production{site: s, cookies: map[string]string{}}
}

// home sends a user's request to the API of the home page.
func (p *production) home(name, method, route string, form any) (result struct {
	Room, URL string
	Items     []any
},
) {
	p.Helper()
	body, _ := json.Marshal(form)
	req, _ := http.NewRequestWithContext(p.ctx, method, p.nodes[0].URL()+"/lobby/home/api/"+route, bytes.NewReader(body))
	req.Header.Set("Cookie", p.cookies[name])
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	p.must(err)
	defer resp.Body.Close()
	if body, _ = io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		p.Fatalf("%s: %s", route, body)
	}
	for _, c := range resp.Cookies() {
		p.cookies[name] = c.Name + "=" + c.Value
	}
	p.must(json.Unmarshal(body, &result))
	return result
}

func (p *production) signIn(name string) {
	p.home(name, "POST", "session", fields{"user": name, "password": passwordOf(name)})
}

type fields = map[string]any

// host creates one of the host's "meetings" or "rooms".
func (p *production) host(what string, form fields) {
	p.signIn(names[0])
	form["title"], form["starts"], form["ends"] = "Weekly", time.Now(), time.Now().Add(time.Hour)
	p.room = p.home(names[0], "POST", what, form).Room
	_, p.invite, _ = strings.Cut(p.home(names[0], "POST", "rooms/"+p.room+"/links", nil).URL, "/invite/")
	_, p.address, _ = strings.Cut(p.home(names[0], "POST", "rooms/"+p.room+"/address", nil).URL, "invite=")
}

// createRoom creates an operator's room with a password.
func (p *production) createRoom(settings bridge.Settings) {
	_, err := p.operator.Create(p.ctx, admin.Spec{ID: p.room, Settings: admin.Settings{Settings: settings}, Keep: true, Password: new(roomPassword)})
	p.must(err)
	link, err := p.operator.Link(p.ctx, p.room, admin.LinkRequest{Moderator: true})
	p.must(err)
	p.moderatorKey = link.Key
}

// newClient returns a client with the credential that its user would have.
func (p *production) newClient(dialect, name string) (c driver.Driver) {
	dialect, habit, _ := strings.Cut(dialect, "/")
	o := driver.Options{Name: name, Habit: habit, Cookie: p.cookies[name], Media: synth.Config{Sparse: true, FewCodecs: true}}
	o.Addr, o.Path = p.nodes[0].Place(dialect)
	o.DialMedia = func(ctx context.Context, network, _ string) (net.Conn, error) { // the node announces its public_url
		return new(net.Dialer).DialContext(ctx, network, o.Addr)
	}
	switch {
	case o.Cookie != "":
	case name == names[0]:
		o.Secrets = map[bridge.Role]string{bridge.Speaker: p.moderatorKey}
	case habit == "knocking":
		o.Invite = p.address
	case p.invite != "" && (dialect == "lobby" || dialect == "k3k"):
		o.Invite = p.invite
	default:
		o.Secrets = map[bridge.Role]string{bridge.Speaker: cmp.Or(p.invite, roomPassword)}
	}
	if d, _ := driver.Lookup(dialect); d.JoinsByToken {
		quiet.SDK()
		c = driver.NewGuest(guest.Door{URL: "ws://" + o.Addr + o.Path, Key: "devkey", Secret: p.liveKitSecret}, name, guest.JoinOptions{Media: o.Media})
	} else {
		c = d.New(o)
	}
	p.Cleanup(c.Close)
	return c
}

func (p *production) enter(dialect, name string) driver.Driver {
	p.Helper()
	c := p.newClient(dialect, name)
	p.must(c.Join(p.ctx, p.room, bridge.Speaker))
	return c
}

func (p *production) request(c driver.Driver, kind string, with fields) {
	p.Helper()
	p.must(c.(driver.Requester).Request(p.ctx, kind, with))
}

// pause is a user's pause. It is part of the recorded meeting, and waits for no result.
func (p *production) pause(d time.Duration) { <-time.After(d) }

// read parses a transcript, and keeps its timeouts.
func (s *site) read(text string) *transcript.Script {
	s.Helper()
	script, err := transcript.Read(strings.NewReader(text))
	s.must(err)
	return script
}

// expectCleanMatch requires a report of one line.
func (p *production) expectCleanMatch(text string) *transcript.Report {
	p.Helper()
	r, result := p.replay(p.read(text))
	if !r.Same() || strings.Count(result, "\n") != 1 {
		p.Error(result)
	}
	return r
}
