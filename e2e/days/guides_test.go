//go:build long && !race

package days

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v3"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/synth"
)

// guidePrelude replaces the programs that would change this host, or reach another. scp delivers a small Spreed site.
const guidePrelude = `
apt() { mkdir -p /etc/nginx/{conf.d,modules-enabled}; touch /etc/nginx/nginx.conf; }
certbot() { :; }
systemctl() { :; }
dragoman() { "$PROGRAM" "$@"; }
scp() {
  root=/usr/share/spreed-webrtc-server/www
  mkdir -p /etc/spreed $root/{html,static}
  echo '<%define "mainPage"%><%end%>' > $root/html/main.html
  printf '[http]\nlisten = 127.0.0.1:8080\nroot = %s\n[app]\nsessionSecret = %064d\nencryptionSecret = %032d\nserverToken = old\n' $root 1 2 > /etc/spreed/server.conf
}
`

// guideBlocks returns the code blocks of one language under a heading of the manual.
func (s *site) guideBlocks(page, heading, language string) (blocks []string) {
	s.t.Helper()
	data, err := os.ReadFile("../../docs/" + page)
	must(s.t, err)
	_, text, _ := strings.Cut(string(data), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, m[1])
	}
	if blocks == nil {
		s.t.Fatalf("%s has no %s block under %q", page, language, heading)
	}
	return blocks
}

// localize replaces the manual's paths and servers with the site's.
func (s *site) localize(text string) string {
	return strings.NewReplacer(
		"config init ", "config init --data-dir "+s.file("data")+" ", "/var/lib/dragoman", s.file("data"),
		"/etc/dragoman", s.dir, "/etc/", s.dir+"/etc/", "/usr/", s.dir+"/usr/", "localhost:25", vacant.Addr(s.t),
		"https://"+domain, "http://"+s.http, "https://test.example.org", "http://"+s.http,
	).Replace(text)
}

func (s *site) shellCommand(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-euc", s.localize(guidePrelude+script))
	cmd.Dir, cmd.Env = s.dir, append(s.command().Env, "PROGRAM="+s.binary, "DRAGOMAN_CONFIG="+s.file("dragoman.yaml"))
	return cmd
}

func (s *site) shell(blocks ...string) {
	s.t.Helper()
	if out, err := s.shellCommand(strings.Join(blocks, "")).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", blocks, err, out)
	}
}

func (s *site) read(name string) string {
	s.t.Helper()
	data, err := os.ReadFile(s.file(name))
	must(s.t, err)
	return string(data)
}

// addDialects adds the missing entries of a configuration's dialects, without their own listeners. It skips the names in except.
func (s *site) addDialects(text string, except ...any) {
	var have, more struct{ Dialects []map[string]any }
	must(s.t, yaml.Unmarshal([]byte(s.read("dragoman.yaml")), &have))
	must(s.t, yaml.Unmarshal([]byte(text), &more))
	for _, entry := range more.Dialects {
		exists := slices.ContainsFunc(have.Dialects, func(e map[string]any) bool { return e["name"] == entry["name"] })
		if !exists && !slices.Contains(except, entry["name"]) {
			delete(entry, "listen")
			have.Dialects = append(have.Dialects, entry)
		}
	}
	list, err := json.Marshal(have.Dialects)
	must(s.t, err)
	s.configure("dialects: %s", list)
}

// installByGuides follows the guides for the installation, the import of a Spreed site, a mixed meeting and transcripts.
// The site has Ahoy, LiveKit and Spreed. It leaves the start and createTeamRoom to the caller.
func installByGuides(t *testing.T) *site {
	s := &site{t: t, binary: node.Binary(t), dir: t.TempDir(), http: vacant.Addr(t), admin: vacant.Addr(t)}
	for _, heading := range []string{"Install the program", "Get a certificate", "Configure and start", "Add a user"} {
		commands := strings.Join(s.guideBlocks("install.md", heading, "sh"), "")
		s.shell(regexp.MustCompile(`( --dialect \w+)+`).ReplaceAllString(commands, " --dialect none")) // as docs/migration.md says
	}
	s.moveListeners()

	migration := s.guideBlocks("migration.md", "1. Import the configuration", "sh")
	s.shell(migration[0])
	s.addDialects(s.read("spreed.yaml"))
	s.shell(migration[1:]...)

	s.addDialects(s.readMixedDialects(), "asn", "k3k", "nkmedia")
	s.shell(s.guideBlocks("mixed-meeting.md", "Enable the dialects", "sh")...)
	s.configure("%s", s.localize(s.guideBlocks("transcripts.md", "Enable transcripts", "yaml")[0]))
	return s
}

func (s *site) readMixedDialects() string {
	return s.localize(s.guideBlocks("mixed-meeting.md", "Enable the dialects", "yaml")[0])
}

func (s *site) createTeamRoom() {
	s.shell(s.guideBlocks("mixed-meeting.md", "Create the room", "sh")...)
}

// importedCluster returns a node with the configuration of a site for each name.
func (s *site) importedCluster(names ...string) *cluster {
	c := installCluster(s.t, names...)
	for _, n := range c.nodes {
		n.configure("%s", s.read("dragoman.yaml"))
		n.configure("data_dir: %q", n.file("data"))
		n.moveListeners()
		n.shell("cp " + s.dir + "/{admin.key,livekit.secret} .")
	}
	return c
}

// joinMixed starts a client's join, which may have to wait. With a code, a k3k client opens that invitation instead of the room.
func (s *site) joinMixed(dialect, name, room, password, code string) (awaitJoin func()) {
	o := driver.Options{
		Addr: s.http, Path: "/" + dialect, Name: name, LoginPassword: "choose a login password", Invite: code,
		Secrets: map[bridge.Role]string{bridge.Speaker: password}, Media: synth.Config{FewCodecs: true, FPS: 5, Bitrate: 30_000},
	}
	if dialect == "k3k" {
		o.Habit = driver.OpenTalkLatest
	}
	kind, _ := driver.Lookup(dialect)
	client := kind.New(o)
	if dialect == "livekit" {
		client = driver.NewGuest(s.application(), name, guest.JoinOptions{Media: o.Media})
	}
	ctx, joined := limitTime(s.t, testkit.Timeout), make(chan error, 1)
	go func() { joined <- client.Join(ctx, room, bridge.Speaker) }()
	result := sync.OnceValue(func() error { return <-joined })
	s.t.Cleanup(func() {
		result()
		client.Close()
	})
	return func() {
		s.t.Helper()
		if err := result(); err != nil {
			s.t.Fatalf("%s cannot join %q by %s: %v", name, room, dialect, err)
		}
		if dialect == "nkmedia" { // its client enters an empty room only when it publishes
			must(s.t, client.Publish(ctx, bridge.Camera))
		}
		s.findMember(room, name)
	}
}

// findInOutput runs a script, and returns the groups of a pattern in its output.
func (s *site) findInOutput(script, pattern string) []string {
	s.t.Helper()
	out, err := s.shellCommand(script).CombinedOutput()
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(out))
	if err != nil || match == nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return match[1:]
}

// cardRow matches the room and the invitation code in the output of room card.
const cardRow = `(?m)^k3k .* (\S+) +(\S+)$`

func listMixedClients() map[string]string {
	return map[string]string{"spreed": "Ben", "ahoy": "Carla", "livekit": "David", "k3k": "Emma", "asn": "Finn", "nkmedia": "gina"}
}

func installMixed(t *testing.T) *site {
	s := installByGuides(t)
	s.addDialects(s.readMixedDialects())
	s.editDialect("k3k", `frontend_version: 1.22.0`) // a page of 2.x would open its media connection at the public URL
	s.configure(`load: {cores: -1}`)                 // the sites share the host
	return s
}

func TestMixedMeetingGuide(t *testing.T) {
	t.Parallel()
	s := installMixed(t).start()
	card := s.findInOutput(s.guideBlocks("mixed-meeting.md", "Create the room", "sh")[0], cardRow)
	for dialect, name := range listMixedClients() {
		s.joinMixed(dialect, name, "team", "choose a password", card[1])()
	}
}

// scheduleMixed schedules a meeting with a choice of who waits, opens it to LiveKit, and lets its host join.
// It returns the room and the code on the guide's card, and the guide's command for another code.
func scheduleMixed(t *testing.T, waits string) (host *browser, room, code, invite string) {
	s := installMixed(t)
	s.addProvider()
	host = s.start().browser("Jane", "192.0.2.1")
	host.signOn()
	var created struct{ Room, URL string }
	form := fields{"title": "Review", "starts": "2099-03-23T09:00:00Z", "ends": "2099-03-23T10:00:00Z", "zone": "UTC", "waits": waits}
	must(t, json.Unmarshal([]byte(host.callHome("POST", "meetings", form)), &created))
	must(t, json.Unmarshal([]byte(host.callHome("POST", "rooms/"+created.Room+"/address", nil)), &created))
	blocks := s.guideBlocks("mixed-meeting.md", "Join a scheduled meeting", "sh")
	withAddress := strings.NewReplacer("ADDRESS", created.URL)
	card := s.findInOutput(withAddress.Replace(blocks[0]), `(?m)^asn .*/ws +(\S+) *(\S*)`)
	s.editDialect("livekit", `open_rooms: [team, "`+card[0]+`"]`)
	s.stop()
	s.start()
	host.is(inside, host.join(card[0], ""))
	s.refuses("ahoy", "Vic", card[0], "")
	return host, card[0], card[1], withAddress.Replace(blocks[1])
}

func (s *site) joinByCode(dialect, name, room, code string) (awaitJoin func()) {
	if dialect == "k3k" {
		return s.joinMixed(dialect, name, room, "", code)
	}
	return s.joinMixed(dialect, name, room, code, "")
}

func TestMixedMeetingGuideWithWaitingRoom(t *testing.T) {
	t.Parallel()
	host, room, code, _ := scheduleMixed(t, "everyone")
	clients := listMixedClients()
	delete(clients, "nkmedia") // its scripted client cannot wait with a password
	for dialect, name := range clients {
		awaitJoin := host.site.joinByCode(dialect, name, room, code)
		id := host.sees("knock", `"standing"`)["id"].(string)
		host.do("admit", fields{"target": id})
		host.sees("member", id) // the joins of asn and k3k return in the waiting room
		awaitJoin()
		for host.socket.take("knock", id) != nil { // updates of the same entry
		}
	}
}

func TestMixedMeetingGuideWithOnlyInvitees(t *testing.T) {
	t.Parallel()
	host, room, _, invite := scheduleMixed(t, "invitees_enter")
	code := host.site.findInOutput(invite, `^(\S+)`)[0]
	for dialect, name := range listMixedClients() {
		host.site.joinByCode(dialect, name, room, code)()
	}
}
