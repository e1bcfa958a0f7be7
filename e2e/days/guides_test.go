//go:build long && !race

package days

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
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

// addDialects adds the missing entries of a configuration's dialects, without their own listeners.
func (s *site) addDialects(text string) {
	var have, more struct{ Dialects []map[string]any }
	must(s.t, yaml.Unmarshal([]byte(s.read("dragoman.yaml")), &have))
	must(s.t, yaml.Unmarshal([]byte(text), &more))
	for _, entry := range more.Dialects {
		if !slices.ContainsFunc(have.Dialects, func(e map[string]any) bool { return e["name"] == entry["name"] }) {
			delete(entry, "listen")
			have.Dialects = append(have.Dialects, entry)
		}
	}
	list, err := json.Marshal(have.Dialects)
	must(s.t, err)
	s.configure("dialects: %s", list)
}

// installByGuides follows the guides for the installation, the import of a Spreed site, a mixed meeting and transcripts.
// It leaves the start and createTeamRoom to the caller.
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

	s.addDialects(s.localize(s.guideBlocks("mixed-meeting.md", "Enable the dialects", "yaml")[0]))
	s.shell(s.guideBlocks("mixed-meeting.md", "Enable the dialects", "sh")...)
	s.configure("%s", s.localize(s.guideBlocks("transcripts.md", "Enable transcripts", "yaml")[0]))
	return s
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
