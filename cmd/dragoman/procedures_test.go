//go:build long && !race

package main

import (
	"crypto/sha256"
	"database/sql"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"dragoman/bridge/store/pgtest"
	"dragoman/cmd/serve"
	asn "dragoman/dialects/asn/client"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// site runs the commands of the manual's pages. A temporary directory stands in for /etc and /var, and child
// processes for the nodes that systemctl and ssh start.
type site struct {
	t        *testing.T
	root     string
	exports  string // the export statements so far
	postgres string
	gossip   string // of node1
	nodes    map[string]*testnode.Process
	ports    map[string]serve.Ports
	token    string
	onApt    func()
	hosts    *namespaces // nil: all nodes use loopback
}

const siteKey = "the admin key of this test"

// exportAdminKey is needed because a site's admin listeners are not at the configured address, to which alone a
// command sends the installed key.
const exportAdminKey = "export DRAGOMAN_ADMIN_KEY_FILE=/etc/dragoman/admin.key\n"

// newSite starts node1 with a permanent room, and issues a token.
func newSite(t *testing.T, moreConfig string) *site {
	t.Helper()
	return newSiteOn(t, nil, moreConfig)
}

func newSiteOn(t *testing.T, hosts *namespaces, moreConfig string) *site {
	t.Helper()
	s := &site{t: t, hosts: hosts, root: t.TempDir(), gossip: vacant.Addr(t), nodes: map[string]*testnode.Process{}, ports: map[string]serve.Ports{}, onApt: func() {}}
	s.shell(`mkdir -p /etc/dragoman /var/backups /var/lib/dragoman; echo ` + siteKey + ` > /etc/dragoman/admin.key; echo the first key of this store > /etc/dragoman/store.key`)
	s.configure(fmt.Sprintf("data_dir: /var/lib/dragoman\nadmin:\n  keys: [{name: admin, hash: %x}]\n%s", sha256.Sum256([]byte(siteKey)), moreConfig))
	s.start("node1")
	s.admin("node1", `room create stand-up --title Stand-up --keep`)
	s.token = strings.TrimSpace(s.shell(`dragoman token asn -c /etc/dragoman/dragoman.yaml --user jdoe --conference stand-up`))
	return s
}

func (s *site) localize(text string) string {
	return strings.NewReplacer("/etc/", s.root+"/etc/", "/var/", s.root+"/var/", "postgres://dragoman:PASSWORD@db.example.org:5432/dragoman", s.postgres).Replace(text)
}

func (s *site) shell(line string) string {
	s.t.Helper()
	return s.shellOn("node1", line)
}

func (s *site) shellOn(node, line string) string {
	s.t.Helper()
	c := s.hosts.command(s.t, node, "bash", "-euc", `chown() { :; }; dragoman() { "$PROGRAM" "$@"; }; `+s.localize(s.exports+line))
	self, _ := os.Executable()
	c.Dir, c.Env = s.root, append(os.Environ(), runMain+"=1", "PROGRAM="+self, "DRAGOMAN_ADMIN_URL="+s.ports["node1"].Admin)
	c.Env = append(c.Env, "DRAGOMAN_CONFIG="+s.localize(installedConfig))
	out, err := c.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

func (s *site) admin(node, command string) string {
	s.t.Helper()
	return s.shellOn(node, "dragoman "+command+" --key-file /etc/dragoman/admin.key --url "+s.ports[node].Admin)
}

func (s *site) configure(yaml string) {
	s.shell("cat >> /etc/dragoman/dragoman.yaml <<'END'\n" + yaml + "END")
}

func (s *site) start(node string) {
	s.t.Helper()
	cfg := s.localize("/etc/dragoman/dragoman.yaml")
	args := append(testnode.FreePortFlags(), "serve", "-c", cfg, "--drain-timeout=0s", "--drain-spread=0s")
	bind := s.gossip
	if node != "node1" {
		args, bind = append(args, "--data-dir", s.t.TempDir()), "127.0.0.1:0"
	}
	if s.hosts == nil && strings.Contains(read(s.t, cfg), "cluster:") {
		args = append(args, "--cluster-node", node, "--cluster-seeds", s.gossip, "--cluster-bind", bind, "--cluster-link-listen=127.0.0.1:0")
	}
	p := testnode.Serve(s.t, asProgram(s.hosts.command(s.t, node, os.Args[0], args...)))
	s.nodes[node], s.ports[node] = p, p.Ports
}

func (s *site) stop(node string) {
	s.t.Helper()
	s.nodes[node].Signal(syscall.SIGTERM)
	if err := s.nodes[node].Wait(); err != nil {
		s.t.Fatal(err)
	}
}

// readSection returns the text under a second-level heading of a page of the manual.
func readSection(t *testing.T, page, heading string) string {
	t.Helper()
	_, text, ok := strings.Cut(read(t, docsDir, page), "\n## "+heading+"\n")
	if !ok {
		t.Fatalf("%s has no section %q", page, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// follow runs the commands in a part of a page, and adds its YAML to the configuration.
func (s *site) follow(page string) (out string) {
	s.t.Helper()
	for _, block := range regexp.MustCompile("(?s)```(sh|yaml)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		if block[1] == "yaml" {
			s.configure(block[2])
			continue
		}
		for line := range strings.Lines(block[2]) {
			switch words := strings.Fields(line); words[0] {
			case "export":
				s.exports += line
			case "apt":
				s.onApt()
			case "scp": // the nodes share the directory
			case "ssh":
				s.start(words[1])
			case "systemctl":
				s.systemctl(words[1])
			default:
				out += s.shell(line)
			}
		}
	}
	return out
}

func (s *site) systemctl(verb string) {
	if verb == "reload" {
		contains(s.t, s.admin("node1", "node reload"), "retention.chat")
	}
	if verb == "stop" || verb == "restart" {
		s.stop("node1")
	}
	if verb == "start" || verb == "restart" {
		s.start("node1")
	}
}

// join joins the permanent room with the token that newSite has issued.
func (s *site) join(node string) error {
	s.t.Helper()
	wait(s.t, "the stored room", func() bool { return strings.Contains(s.admin(node, "room list"), "stand-up") })
	ticket := parseJSON[asn.Ticket](s.t, fmt.Sprintf(`{"Conference": "stand-up", "Name": "Jane", "Token": %q}`, s.token))
	c, err := asn.Join(s.t.Context(), asn.Config{URL: "ws://" + s.ports[node].HTTP + "/asn/ws"}, ticket)
	if err == nil {
		c.Kill()
	}
	return err
}

func (s *site) expectData(node string) {
	s.t.Helper()
	if err := s.join(node); err != nil {
		s.t.Errorf("%s: %v", node, err)
	}
}

func TestProcedureBackup(t *testing.T) {
	s := newSite(t, "")
	contains(t, s.follow(readSection(t, "operations.md", "Back up")), "backed up", "rooms 1", "ok")
	s.shell(`dragoman store backup - 2>/dev/null | dragoman store check -`)
	contains(t, s.shell(`! dragoman store backup /etc/dragoman/dragoman.yaml`), "is not a backup")
	contains(t, s.shell(`! dragoman store restore --replace /var/backups/dragoman.backup`), "stop all nodes")
	s.stop("node1")
	s.shell(`rm -r /var/lib/dragoman`)
	s.start("node1")
	contains(t, s.follow(readSection(t, "operations.md", "Restore")), "restored")
	contains(t, s.follow(readSection(t, "reference/backup.md", "Check the store")), "sqlite", "ok")
	s.expectData("node1")
}

func TestProcedureGrow(t *testing.T) {
	server, err := pgtest.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	s := newSite(t, "")
	s.exports = exportAdminKey
	if s.postgres, err = server.Database(t.Context()); err != nil {
		t.Fatal(err)
	}
	contains(t, s.follow(readSection(t, "cluster.md", "From one node to two")), "restored", "postgres", "node1")
	s.start("node3")
	wait(t, "three nodes", func() bool { return strings.Count(s.admin("node1", "node list"), "\nnode") == 3 })
	s.expectData("node3")

	// The cluster then rotates its key without stopping.
	first, rest, _ := strings.Cut(readSection(t, "reference/backup.md", "Rotate the store's key"), "## 2.")
	rest, _, _ = strings.Cut(rest, "## After a leak")
	s.follow(first)
	contains(t, s.shell(`! dragoman store rotate-key`), "node2, node3")
	for _, node := range []string{"node2", "node3"} {
		s.stop(node)
		s.start(node)
	}
	s.follow(rest)
	s.admin("node2", "room create later --keep")
	s.systemctl("restart")
	for node := range s.nodes {
		s.expectData(node)
	}
}

func TestProcedureRotateKey(t *testing.T) {
	s := newSite(t, "store:\n  key_file: /etc/dragoman/store.key\n")
	rotate, leak, _ := strings.Cut(readSection(t, "reference/backup.md", "Rotate the store's key"), "## After a leak")
	contains(t, s.follow(rotate), "no longer needed", "ok")
	s.expectData("node1")
	s.follow(leak)
	if err := s.join("node1"); err == nil {
		t.Error("a token is valid after the identity key was replaced")
	}
}

func TestProcedureFirstKey(t *testing.T) {
	s := newSite(t, "")
	s.shell(`rm /etc/dragoman/store.key; chmod 640 /etc/dragoman/dragoman.yaml`)
	contains(t, s.follow(readSection(t, "reference/backup.md", "Set the store's first key")), "with store.key")
	contains(t, s.shell(`stat -c %a /etc/dragoman/store.key`), "640")
	s.expectData("node1")
	_, leak, _ := strings.Cut(read(t, docsDir, "reference/backup.md"), "## After a leak")
	contains(t, s.follow(leak), "replaced the identity key")
}

func TestProcedureRollBack(t *testing.T) {
	s := newSite(t, "")
	s.onApt = func() { // stands in for the migration of a newer version
		s.onApt = func() {}
		db, err := sql.Open("sqlite", s.localize("/var/lib/dragoman/dragoman.db?_pragma=busy_timeout(10000)"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		if _, err := db.ExecContext(t.Context(), `CREATE TABLE future (a TEXT);
			INSERT INTO later_migrations VALUES (999, 'future.sql', '', 0, 'CREATE TABLE future (a TEXT)')`); err != nil {
			t.Fatal(err)
		}
	}
	s.follow(read(t, docsDir, "upgrade.md"))
	s.expectData("node1")
}

func TestProcedurePersonalData(t *testing.T) {
	s := newSite(t, "")
	s.follow(read(t, docsDir, "reference/personal-data.md"))
	contains(t, read(t, s.root, "jdoe.json"), "file:jdoe", `"meetings": []`)
	contains(t, s.shell(`dragoman config show`), "chat: 2160h")
	s.expectData("node1")
	s.shell(`dragoman store erase-user token:jdoe`)
	if err := s.join("node1"); err == nil {
		t.Error("the token of an erased user is valid")
	}
}

func TestProcedureDoctor(t *testing.T) {
	s := newSite(t, "")
	p := s.ports["node1"]
	s.exports = fmt.Sprintf("export DRAGOMAN_ADMIN_LISTEN=%s DRAGOMAN_HTTP_LISTEN=%s DRAGOMAN_MEDIA_UDP=%s DRAGOMAN_MEDIA_TCP=%s DRAGOMAN_MEDIA_ADVERTISE=127.0.0.1\n",
		p.Admin, p.HTTP, p.UDP, p.TCP)
	s.configure("log: {level: debug}\n")
	contains(t, s.follow(readSection(t, "troubleshooting.md", "Run the doctor")), "running and ready", "is out of date: log.level", "only from inside")
}
