package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
)

const (
	siteListener    = "127.0.0.1:9191"
	defaultListener = "127.0.0.1:9090" // of the second node
	callerKey       = "a-key-that-the-caller-brings"
)

// A fakeNetwork has a node at every address, which refuses each request. It records the address and the key of each.
type fakeNetwork struct {
	mu       sync.Mutex
	requests map[string]bool
}

func (n *fakeNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r.URL.Path != "/livez" || len(n.requests) == 0 { // a slow request is watched without the key
		n.requests[r.URL.Host+" "+strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")] = true
	}
	w := httptest.NewRecorder()
	w.WriteHeader(http.StatusTeapot)
	return w.Result(), nil
}

// runOn runs a command line on the host below root. It returns the address and the key of its requests.
func runOn(t *testing.T, root string, args ...string) (requests []string, stdout string, err error) {
	network, c := &fakeNetwork{requests: map[string]bool{}}, newRoot()
	var out strings.Builder
	c.SetArgs(args)
	c.SetIn(strings.NewReader("sesame\n"))
	c.SetOut(&out)
	c.SetErr(io.Discard)
	err = c.ExecuteContext(context.WithValue(t.Context(), hostKey{}, host{root, &http.Client{Transport: network}}))
	return slices.Sorted(maps.Keys(network.requests)), out.String(), err
}

// listAdminCommands returns a command line for each command with --url, which takes that command as far as its first request.
func listAdminCommands(t *testing.T) (lines [][]string) {
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	play := "--create-room --target=" + server.URL + " --livekit-key-file=" + write(t, "keys", "devkey: secret") + " " +
		write(t, "meeting.jsonl", read(t, "../../e2e/testdata/f81e182b/meeting.jsonl"))
	further := map[string]string{
		"breakout open": "--count=2", "recorder link": "--valid-for=1h", "tap": "--out=" + filepath.Join(t.TempDir(), "out.jsonl"),
		"room set": "--title=Board", "room password": "--password-file=" + write(t, "password", "sesame"), "learn": play, "replay": play,
		"live start": "--watch", "live add": "--watch",
	}
	walk(newRoot(), func(c *cobra.Command) {
		path := strings.TrimPrefix(c.CommandPath(), "dragoman ")
		if c.Flag("url") == nil || c.HasSubCommands() || c.Flag("file") != nil { // see TestCommandsAgreeOnTheSite for the user file
			return
		}
		var args []string
		for further[path] != play && c.ValidateArgs(args) != nil {
			args = append(args, "a")
		}
		lines = append(lines, slices.Concat(strings.Fields(path), args, strings.Fields(further[path])))
	})
	return append(lines, []string{cobra.ShellCompRequestCmd, "room", "show", ""})
}

// siteFile returns a configuration with the hash of operatorKey. An empty listen omits that key.
func siteFile(listen string) string {
	if listen != "" {
		listen = fmt.Sprintf("  listen: %q\n", listen)
	}
	return fmt.Sprintf("data_dir: /var/lib/dragoman\nadmin:\n%s  keys: [{name: ops, hash: %x}]\n", listen, sha256.Sum256([]byte(operatorKey)))
}

// siteHost is packagedHost with the admin key, and a second configuration in /srv.
func siteHost(configuration string, more ...string) fakeHost {
	files := []string{"etc/dragoman/admin.key", operatorKey, "srv/admin.key", operatorKey, "srv/meet.yaml", siteFile(siteListener), "srv/key", callerKey}
	return packagedHost(configuration, append(files, more...)...)
}

func (h fakeHost) without(name string) fakeHost {
	delete(h.files, name)
	return h
}

// A fakeNode is a process that listens on a port.
type fakeNode struct {
	port, uid int
	unit      string
}

var serviceNode = fakeNode{9191, 999, "dragoman.service"}

func (h fakeHost) withNodes(nodes ...fakeNode) fakeHost {
	h.files = maps.Clone(h.files)
	for i, n := range nodes {
		dir := fmt.Sprintf("proc/%d/", 100+i)
		h.files["proc/self/net/tcp"] += fmt.Sprintf("%d: 0100007F:%04X 00000000:0000 0A 00000000:00000000 00:00000000 00000000 %d 0 7%d 1\n", i, n.port, n.uid, i)
		h.files[dir+"cmdline"], h.files[dir+"cgroup"] = "dragoman\x00serve\x00", "0::/system.slice/"+n.unit+"\n"
		h.files[dir+"status"] = fmt.Sprintf("Name:\tdragoman\nUid:\t%d\t%[1]d\t%[1]d\t%[1]d\n", n.uid)
	}
	return h
}

type siteCase struct {
	name             string
	host             fakeHost
	flags, variables string
	address, key     string // of all requests; without an address, the command must fail before its first
	problem          string // a part of that error
}

func (row siteCase) check(t *testing.T, root string, command []string) {
	t.Helper()
	args := slices.Concat(command, strings.Fields(strings.ReplaceAll(row.flags, "ROOT", root)))
	completes := command[0] == cobra.ShellCompRequestCmd
	if completes { // the word to complete comes last
		args = append(slices.Delete(args, len(command)-1, len(command)), "")
	}
	requests, _, err := runOn(t, root, args...)
	var wanted []string
	if row.address != "" {
		wanted = []string{row.address + " " + row.key}
	}
	if !slices.Equal(requests, wanted) || row.address == "" && !completes && !strings.Contains(fmt.Sprint(err), row.problem) {
		t.Errorf("%q sent %q, want %q; the error is %v", args, requests, wanted, err)
	}
}

func listSiteCases() []siteCase {
	const (
		at, own, unitListen = siteListener, "DRAGOMAN_ADMIN_KEY=" + callerKey, "DRAGOMAN_ADMIN_LISTEN=" + siteListener
		byFlag, byVariable  = "--config=ROOT/srv/meet.yaml", "DRAGOMAN_CONFIG=ROOT/srv/meet.yaml"
		laptopURL           = "meet.example.org:9191"
	)
	site, stale, broken := siteHost(siteFile(at)), siteHost(siteFile("")), siteHost("admin: [")
	withUnit := func(dropIn string) fakeHost { return siteHost(siteFile(""), unitDropIn, dropIn) }
	image := func(configuration, flags, variables string) fakeHost {
		h := containerHost(imageConfig, configuration, "serve --config "+imageConfig+flags, variables)
		h.files["etc/admin.key"] = operatorKey
		return h
	}
	withCommand := func(line string) fakeHost { return withUnit("ExecStart=\nExecStart=" + line) }
	const script = "exec dragoman serve --config " + installedConfig + " --admin-listen " + at
	withInit := image(siteFile(""), " --admin-listen :9191", "")
	withInit.files["proc/1/cmdline"] = "/sbin/docker-init\x00--\x00" + withInit.files["proc/1/cmdline"]
	misspelt := siteHost(strings.Replace(siteFile(at), "listen", "lisen", 1))
	return []siteCase{
		{"installed file", site, "", "", at, operatorKey, ""},
		{"installed file and a key", site, "", own, at, callerKey, ""},
		{"installed file and a key file", site, "--key-file=ROOT/srv/key", "", at, callerKey, ""},
		{"installed file without a key", siteHost("admin: {listen: '" + at + "'}"), "", "", at, "", ""},
		{"installed file without a unit", siteHost(siteFile(at)).without(packagedUnit), "", "", at, operatorKey, ""},
		{"another data directory", site, "", "DRAGOMAN_DATA_DIR=other", at, operatorKey, ""},
		{"--config", stale, byFlag, "", at, operatorKey, ""},
		{"DRAGOMAN_CONFIG", stale, "", byVariable, at, operatorKey, ""},
		{"DRAGOMAN_CONFIG and a key", stale, "", byVariable + " " + own, at, callerKey, ""},
		{"shell's listener", fakeHost{}, "", unitListen, at, "", ""},
		{"all IPv4 addresses", siteHost(siteFile("0.0.0.0:9191")), "", "", at, operatorKey, ""},
		{"all addresses", siteHost(siteFile("[::]:9191")), "", "", at, operatorKey, ""},
		{"IPv6", siteHost(siteFile("[::1]:9191")), "", "", "[::1]:9191", operatorKey, ""},
		{"TLS", siteHost(siteFile(at) + "tls: {mode: files, cert_file: /cert, key_file: /key}"), "", "", at, operatorKey, ""},

		{"unit's variable", withUnit("Environment=" + unitListen), "", "", at, operatorKey, ""},
		{"unit's variable and --config", withUnit("Environment=" + unitListen), "--config=ROOT" + installedConfig, "", at, operatorKey, ""},
		{"unit's environment file", siteHost(siteFile(""), unitDropIn, "EnvironmentFile=ROOT/env", "env", unitListen), "", "", at, operatorKey, ""},
		{"unit's flag", withUnit(serveWith("-c " + installedConfig + " --admin-listen " + at)), "", "", at, operatorKey, ""},
		{"unit's file", withUnit(serveWith("--config /srv/meet.yaml")), "", "", at, operatorKey, ""},
		{"unit's DRAGOMAN_CONFIG", withUnit(serveWith("") + "Environment=DRAGOMAN_CONFIG=/srv/meet.yaml"), "", "", at, operatorKey, ""},
		{"unit without a file", withUnit(serveWith("") + "Environment=DRAGOMAN_DEV=false " + unitListen), "", "DRAGOMAN_DEV=false", at, "", ""},
		{"wrapper's file", withCommand("/usr/local/bin/start-dragoman --config /srv/meet.yaml"), "", "", at, operatorKey, ""},
		{"wrapper's flags", withCommand("/srv/start.sh -c " + installedConfig + " --admin-listen " + at), "", "", at, operatorKey, ""},
		{"wrapper's separator", withCommand("/usr/sbin/runuser -u dragoman -- /usr/bin/dragoman serve -c /srv/meet.yaml"), "", "", at, operatorKey, ""},
		{"wrapper's own -c", withCommand("/usr/bin/taskset -c 0-3 dragoman serve\nEnvironment=DRAGOMAN_CONFIG=/srv/meet.yaml"), "", "", at, operatorKey, ""},
		{"variable of env", withCommand("/usr/bin/env " + unitListen + " dragoman serve -c " + installedConfig), "", "", at, operatorKey, ""},
		{"shell's file", withCommand(`/bin/sh -c "exec dragoman serve -c /srv/meet.yaml"`), "", "", at, operatorKey, ""},
		{"shell's flags", withCommand(`/bin/bash -ec "` + script + `"`), "", "", at, operatorKey, ""},
		{"shell script of the running service", withCommand(`/bin/sh -c ". /srv/env; ` + script + `"`).withNodes(serviceNode), "", "", at, operatorKey, ""},
		{"unit's container and DRAGOMAN_CONFIG", withCommand("/usr/bin/podman run dragoman serve -c " + imageConfig), "", byVariable, at, operatorKey, ""},
		{"the node's own mode", site, "", "DRAGOMAN_DEV=false", at, operatorKey, ""},
		{"the node's own mode and store", site, "", "DRAGOMAN_DEV=false DRAGOMAN_DATA_DIR=/var/lib/dragoman", at, operatorKey, ""},
		{"unit's other unknown value", withUnit("Environment=DRAGOMAN_MAIL_PASSWORD_FILE=%d/mail " + unitListen), "", "", at, operatorKey, ""},

		{"image", image(siteFile(":9191"), "", ""), "", "", at, operatorKey, ""},
		{"image with a flag", image(siteFile(""), " --admin-listen :9191", ""), "", "", at, operatorKey, ""},
		{"image with an init process", withInit, "", "", at, operatorKey, ""},
		{"image with an overridden variable", image(siteFile(":9191"), "", "DRAGOMAN_CONFIG=/other"), "", "", at, operatorKey, ""},
		{"image in development mode", containerHost("unused", "", "serve --insecure --admin-listen :9191", "DRAGOMAN_DEV=true"), "", "", at, "", ""},
		{"pod", containerHost(installedConfig, siteFile(":9191"), "serve --config "+installedConfig, ""), "", own, at, callerKey, ""},

		{"--url before --config", stale, "--url=" + laptopURL + " " + byFlag, "", laptopURL, "", ""},
		{"--config before DRAGOMAN_ADMIN_URL", stale, byFlag, "DRAGOMAN_ADMIN_URL=" + defaultListener, at, operatorKey, ""},
		{"DRAGOMAN_ADMIN_URL before DRAGOMAN_CONFIG", stale, "", "DRAGOMAN_ADMIN_URL=" + laptopURL + " " + byVariable, laptopURL, "", ""},
		{"the site's URL", site, "--url=http://localhost:9191/", "", at, operatorKey, ""},
		{"URL and a key", fakeHost{}, "--url=https://" + laptopURL, own, laptopURL, callerKey, ""},
		{"URL and a missing file", stale, "--url=" + at + " --config=missing", "", at, "", ""},
		{"URL and a YAML error", broken, "", "DRAGOMAN_ADMIN_URL=" + at, at, "", ""},
		{"URL and an invalid key", siteHost(siteFile(at) + "log: {levl: info}"), "--url=" + at, "", at, operatorKey, ""},

		{"missing --config", stale, "--config=missing", "DRAGOMAN_ADMIN_URL=" + defaultListener, "", "", "missing"},
		{"missing DRAGOMAN_CONFIG", stale, "", "DRAGOMAN_CONFIG=missing " + own, "", "", "missing"},
		{"unit's missing file", withUnit(serveWith("-c /srv/missing")), "", "", "", "", "missing"},
		{"running unit's missing file", siteHost("", "run/dragoman/socket", "").without(installedConfig), "", "", "", "", "no such file"},
		{"broken link", siteHost("->missing"), "", own, "", "", "cannot read the configuration"},
		{"YAML error", broken, "", own, "", "", "dragoman.yaml"},
		{"misspelt listener", misspelt, "", "", "", "", "admin.lisen"},
		{"invalid key", siteHost(siteFile(at) + "log: {levl: info}"), "", "", "", "", "pass --url http://" + at},
		{"Unix socket", siteHost(siteFile("/run/admin.sock")), "", "", "", "", "admin.listen"},
		{"any port", siteHost(siteFile("127.0.0.1:0")), "", "", "", "", "cannot determine the node's port"},
		{"unit's unknown listener", withUnit("Environment=DRAGOMAN_ADMIN_LISTEN=%i"), "", "", "", "", "cannot determine DRAGOMAN_ADMIN_LISTEN"},
		{"unit's unknown file", withUnit(serveWith("-c %h/meet.yaml")), "", "", "", "", "meet.yaml"},
		{"shell script", withCommand(`/bin/sh -c ". /srv/env; ` + script + `"`), "", "", "", "", "the shell script in ExecStart="},
		{"unit's container", withCommand("/usr/bin/podman run dragoman serve -c " + imageConfig), "", "", "", "", "DRAGOMAN_CONFIG"},
		{"another mode", site, "", "DRAGOMAN_DEV=true", "", "", "DRAGOMAN_DEV"},
		{"another node's variables", site, "", "DRAGOMAN_DEV=false DRAGOMAN_DATA_DIR=/own", "", "", "DRAGOMAN_DEV"},
		{"empty --config", site, "--config=", "", "", "", "is empty"},
		{"empty DRAGOMAN_CONFIG", site, "", "DRAGOMAN_CONFIG=", "", "", "is empty"},
		{"image with a YAML error", image("admin: [", "", ""), "", "", "", "", "dragoman.yaml"},

		{"no configuration", fakeHost{}, "", "", defaultListener, "", ""},
		{"no configuration yet", siteHost("").without(installedConfig), "", "", defaultListener, "", ""},
		{"no configuration and an empty DRAGOMAN_CONFIG", fakeHost{}, "", "DRAGOMAN_CONFIG=", defaultListener, "", ""},
		{"omitted listener", stale, "", "", defaultListener, operatorKey, ""},
		{"the second node's URL", site, "--url=" + defaultListener, "", defaultListener, "", ""},
		{"the second node's URL and a misspelt listener", misspelt, "--url=" + defaultListener, "", defaultListener, "", ""},
	}
}

// TestAdminCommandsReachOnlyTheirSite samples the table, which the long tier runs completely.
func TestAdminCommandsReachOnlyTheirSite(t *testing.T) { checkSiteTable(t, 10) }

// checkSiteTable runs the admin commands for every way to name a site, beside a second node. Each way gets one of every
// stride commands, and the first way gets all.
func checkSiteTable(t *testing.T, stride int) {
	commands := listAdminCommands(t)
	if len(commands) < 50 {
		t.Fatalf("found only %d commands", len(commands))
	}
	for i, row := range listSiteCases() {
		t.Run(row.name, func(t *testing.T) {
			root := row.host.enter(t, row.variables)
			environment := os.Environ()
			for j, command := range commands {
				if i == 0 || (i+j)%stride == 0 {
					row.check(t, root, command)
					restoreEnvironment(environment)
				}
			}
		})
	}
}

// restoreEnvironment removes the variables that a command has adopted.
func restoreEnvironment(environment []string) {
	os.Clearenv()
	for _, v := range environment {
		name, value, _ := strings.Cut(v, "=")
		os.Setenv(name, value)
	}
}

// TestCommandsAgreeOnTheSite compares the listener, the store and the user file that different commands find.
func TestCommandsAgreeOnTheSite(t *testing.T) {
	describe := func(listen, dir string) string {
		return strings.Replace(siteFile(listen), "/var/lib/dragoman", "ROOT/"+dir, 1) + "lobby: {sign_in: true, user_file: ROOT/" + dir + "/users}\n"
	}
	const (
		variables = "DRAGOMAN_ADMIN_LISTEN=" + siteListener + " DRAGOMAN_DATA_DIR=ROOT/site DRAGOMAN_LOBBY_USER_FILE=ROOT/site/users"
		flags     = " --admin-listen " + siteListener + " --data-dir ROOT/site --lobby-user-file ROOT/site/users"
		own       = "DRAGOMAN_DEV=false DRAGOMAN_LOBBY_SIGN_IN=true " + variables
	)
	site, other := describe(siteListener, "site"), describe("", "other")
	withUnit := func(dropIn string) fakeHost { return siteHost(other, unitDropIn, dropIn, "srv/meet.yaml", site) }
	for _, row := range []siteCase{
		{name: "installed file", host: siteHost(site)},
		{name: "--config", host: withUnit(""), flags: "--config=ROOT/srv/meet.yaml"},
		{name: "DRAGOMAN_CONFIG", host: withUnit(""), variables: "DRAGOMAN_CONFIG=ROOT/srv/meet.yaml"},
		{name: "the node's own mode", host: siteHost(site), variables: "DRAGOMAN_DEV=false"},
		{name: "wrapper's file", host: withUnit("ExecStart=\nExecStart=/srv/start --config /srv/meet.yaml")},
		{name: "shell's flags", host: withUnit("ExecStart=\nExecStart=/bin/sh -c 'exec dragoman serve -c " + installedConfig + flags + "'")},
		{name: "unit's file", host: withUnit(serveWith("-c /srv/meet.yaml"))},
		{name: "unit's variables", host: withUnit("Environment=" + variables)},
		{name: "unit's variables and --config", host: withUnit("Environment=" + variables), flags: "--config=ROOT" + installedConfig},
		{name: "unit's flags", host: withUnit(serveWith("-c " + installedConfig + flags))},
		{name: "stopped unit's credential", host: withUnit("Environment=DRAGOMAN_MAIL_PASSWORD_FILE=%d/mail " + variables)},
		{name: "unit without a file", host: withUnit(serveWith("") + "Environment=" + own)},
		{name: "unit without a file, its variables in the shell", host: withUnit(serveWith("") + "Environment=" + own), variables: own},
		{name: "unit's working directory", host: siteHost(strings.ReplaceAll(site, "ROOT/", ""), unitDropIn, "WorkingDirectory=ROOT")},
		{name: "only variables", host: withUnit(""), variables: own},
		{name: "container's flags", host: containerHost(imageConfig, other, "serve -c "+imageConfig+flags, "")},
	} {
		t.Run(row.name, func(t *testing.T) {
			row.host.files["site/users"], row.host.files["other/users"] = "", ""
			root := row.host.enter(t, row.variables)
			environment, flags := os.Environ(), strings.Fields(strings.ReplaceAll(row.flags, "ROOT", root))
			run := func(command string) (requests []string, out string) {
				defer restoreEnvironment(environment)
				requests, out, err := runOn(t, root, append(strings.Fields(command), flags...)...)
				if err != nil && len(requests) == 0 {
					t.Errorf("%s: %v", command, err)
				}
				return requests, out
			}
			if requests, _ := run("room list"); len(requests) != 1 || !strings.HasPrefix(requests[0], siteListener) {
				t.Errorf("room list sent %q", requests)
			}
			_, added := run("user add ida")
			_, changed := run("user password ida")
			contains(t, added, root+"/site/users")
			contains(t, changed, root+"/site/users")

			for _, name := range []string{"doctor", "backup"} { // the doctor changes the process for good, so only its source is used
				c := &cobra.Command{Use: name}
				c.SetErr(io.Discard)
				c.SetContext(context.WithValue(t.Context(), hostKey{}, host{root: root}))
				src := sourceFlags(c)
				addKeyFlags(c)
				if name == "doctor" {
					src.opensNoStore, src.needs = true, concernsAdminListener
				}
				parseErr := c.ParseFlags(flags)
				loaded, err := src.load()
				if cmp.Or(parseErr, err) != nil {
					t.Fatal(name, parseErr, err)
				}
				if name == "doctor" && loaded.Admin.Listen != siteListener || name == "backup" && loaded.DataDir != root+"/site" {
					t.Errorf("%s uses %s and %s", name, loaded.Admin.Listen, loaded.DataDir)
				}
				restoreEnvironment(environment)
			}
		})
	}
}

func TestHealthCheckOutlastsAnInvalidFile(t *testing.T) {
	const sockets = "sl local_address rem_address st\n0: 0100007F:2382 00000000:0000 0A 00000000:00000000 00:00000000 00000000 65532 0 77 1\n"
	for name, configuration := range map[string]string{"YAML error": "admin: [", "unknown key": "log: {levl: info}", "missing": "->missing", "invalid listener": "admin: {listen: x}"} {
		for socket, address := range map[string]string{"77": defaultListener, "78": ""} { // the port is the container's, or the second node's
			t.Run(name+" "+socket, func(t *testing.T) {
				h := containerHost(imageConfig, configuration, "serve --config "+imageConfig, "")
				h.files["proc/self/net/tcp"], h.files["proc/7/fd/3"] = sockets, "->socket:["+socket+"]"
				root := h.enter(t, "")
				siteCase{address: address, problem: "dragoman.yaml"}.check(t, root, []string{"healthcheck"})
				siteCase{problem: "dragoman.yaml"}.check(t, root, []string{"room", "list"})
			})
		}
	}
}

func TestHealthCheckOutlastsAnEditedPort(t *testing.T) {
	for descriptor, address := range map[string]string{"socket:[70]": defaultListener, "socket:[71]": siteListener, "pipe:[70]": siteListener} {
		t.Run(descriptor, func(t *testing.T) {
			h := containerHost(imageConfig, siteFile(siteListener), "serve --config "+imageConfig, "").withNodes(fakeNode{port: 9090}, fakeNode{port: 9191})
			h.files["proc/1/fd/3"] = "->" + descriptor
			siteCase{address: address}.check(t, h.enter(t, ""), []string{"healthcheck"})
		})
	}
}

func TestAdviceNamesAWithheldKey(t *testing.T) {
	for configuration, advice := range map[string]string{
		"admin: [": "pass --url URL and --key-file FILE",
		siteFile(siteListener) + "log: {levl: info}": "pass --url http://" + siteListener,
	} {
		if _, _, err := runOn(t, siteHost(configuration).enter(t, ""), "room", "list"); !strings.HasSuffix(fmt.Sprint(err), advice) {
			t.Errorf("the error is %v, want the advice %q", err, advice)
		}
	}
}
