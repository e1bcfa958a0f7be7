//go:build long && !race

package installed

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/store"
	"dragoman/dialects/asn/client"
)

const (
	previousPackage = "../../bin/dragoman-f81e182b.deb"
	configFile      = "/etc/dragoman/dragoman.yaml"
	dropIn          = "/etc/systemd/system/dragoman.service.d/override.conf"
	breakConfig     = "echo 'log: {levl: debug}' >>" + configFile + "\n"
	repairConfig    = "sed -i /levl/d " + configFile + "\n"
	printVersion    = "/proc/$(systemctl show dragoman --value --property MainPID)/exe --version" // of the running node
	createRoom      = "dragoman room create stand-up --title Stand-up --keep"
)

// TestInstalledSite takes a site through its life, from the installation to the purge.
func TestInstalledSite(t *testing.T) {
	built, err := filepath.Glob(guestDir + "packages/*.deb")
	if err != nil || len(built) != 1 {
		t.Fatal(built, err)
	}
	s := &site{guest: bootGuest(t)}
	s.step("install", func() {
		s.upload(built[0], "/srv/new/dragoman_NEW_amd64.deb")
		s.upload(previousPackage, "/srv/old/dragoman_OLD_amd64.deb")
		s.write("/etc/apt/apt.conf.d/yes", []byte(`APT::Get::Assume-Yes "true";`))
		s.provideCertificate()
		s.install("/srv/new")
		s.run(createRoom)
		s.leave(s.meet())
	})
	s.step("doctor", s.followDoctor)
	s.step("user without root", s.commandWithoutRoot)
	s.step("reload", s.reload)
	s.step("fail2ban", s.failLogin)
	s.step("crashes", s.crash)
	s.step("invalid configuration", s.startInvalid)
	s.step("restore", s.restore)
	s.step("reboot", func() {
		s.reboot()
		s.awaitNewNode("0")
		s.expectLargeBuffers()
		s.leave(s.meet())
	})
	s.step("purge", s.purge)
	s.step("upgrade", s.upgrade)
	s.step("roll back", s.rollBack)
}

// followDoctor runs the commands that the doctor advises for UDP buffers.
func (s *site) followDoctor() {
	out := s.run(s.commands("install.md", "Check the result"),
		"running and ready", "reaches this node, including WebSockets", "TCP 443, TURN over TLS 443", "variables of dragoman.service")
	advice := regexp.MustCompile(`may be lost: (.*)`).FindAllStringSubmatch(out, -1)
	if len(advice) != 2 {
		s.t.Fatalf("no advice for Debian's small buffers:\n%s", out)
	}
	for _, command := range advice {
		s.run(command[1])
	}
	s.expectLargeBuffers()
}

func (s *site) expectLargeBuffers() {
	s.t.Helper()
	s.run("ss --udp --listening --memory sport 7000", ",rb4194304,", ",tb4194304,")
}

func (s *site) commandWithoutRoot() {
	const visitor = "cd /; runuser -u visitor -- dragoman "
	for _, command := range []string{"config check", "config show", "doctor", "store check", "store backup /tmp/visitor.backup"} {
		s.refuse(visitor+command, "run the command as root")
	}
	s.run(visitor + "healthcheck --timeout 1m")
	s.run(visitor+"config check --dev", "development mode is valid")
	s.run("DRAGOMAN_ADMIN_KEY=$(cat /etc/dragoman/admin.key); export DRAGOMAN_ADMIN_KEY; "+visitor+"room list", "stand-up")
	s.run("cd /; runuser -u dragoman -- dragoman store check", "sqlite")
}

func (s *site) reload() {
	pid, m := s.property("MainPID"), s.meet()
	s.run(s.commands("operations.md", "Change the configuration"), configFile+" is valid", "nothing has changed")
	s.refuse(breakConfig + "systemctl reload dragoman")
	s.run("systemctl status dragoman --full", "active (running)", "status=1/FAILURE", "log.levl")
	warnings := s.run("journalctl -u dragoman -p warning", `"level":"ERROR","msg":"config reload failed`)
	if strings.Contains(warnings, `"level":"INFO"`) || strings.Contains(warnings, "<3>") {
		s.t.Errorf("the priorities are wrong:\n%s", warnings)
	}
	s.run(repairConfig)

	// A leaked key is replaced as in docs/authentication.md: the reload comes before admin.key has the new key.
	var made struct{ Key, Hash string }
	check(s.t, json.Unmarshal([]byte(s.run("dragoman token admin -o json")), &made))
	s.run("sed -i 's/hash: .*/hash: " + made.Hash + "/' " + configFile + "\nsystemctl reload dragoman")
	s.refuse("dragoman room list --key-file /etc/dragoman/admin.key", "rejected the key")
	s.run("echo "+made.Key+" >/etc/dragoman/admin.key; dragoman room list", "stand-up")

	s.run("cp -p " + configFile + " /root/keys.yaml; sed -i '/^admin:/,/^$/d' " + configFile + "\nsystemctl reload dragoman")
	s.refuse(breakConfig + "systemctl reload dragoman")
	s.run("cp -p /root/keys.yaml " + configFile + "\nsystemctl reload dragoman")

	s.expectMedia(m)
	s.leave(m)
	if s.property("MainPID") != pid {
		s.t.Error("a reload has restarted the node")
	}
}

// failLogin checks that the filter of fail2ban finds a wrong password in the journal, with the client's address.
func (s *site) failLogin() {
	web, url := &http.Client{Transport: &http.Transport{DialContext: s.dial, DisableKeepAlives: true}}, "http://"+domain+"/asn"
	_, err := client.Token(s.t.Context(), web, url, "jdoe", "open sesame", "")
	check(s.t, err)
	if _, err := client.Token(s.t.Context(), web, url, "jdoe", "wrong", ""); err == nil {
		s.t.Fatal("a wrong password is accepted")
	}
	s.run("journalctl --sync; journalctl -u dragoman -p warning", "log-in refused")
	s.run("fail2ban-regex --verbose systemd-journal /usr/share/doc/dragoman/fail2ban/filter.d/dragoman.conf", " 1 matched", "192.0.2.1")
}

func (s *site) crash() {
	for _, fault := range []struct{ command, logged string }{
		{"kill -s STOP $pid", "Watchdog timeout"},
		{"kill -s SEGV $pid", "SIGSEGV: segmentation violation"}, // Go ends as after a panic or a fatal error
		{"echo 1000 >/proc/$pid/oom_score_adj; echo f >/proc/sysrq-trigger", "status=9/KILL"},
	} {
		pid := s.property("MainPID")
		s.run("pid=" + pid + "; " + fault.command)
		s.awaitNewNode(pid)
		s.run("journalctl -u dragoman -p warning | grep -F '" + fault.logged + "'")
	}
	s.run("grep -E 'core file size +0 +0' /proc/" + s.property("MainPID") + "/limits")
	s.run(`test -z "$(ls -A /var/lib/systemd/coredump)"`)
	s.leave(s.meet())
}

func (s *site) startInvalid() {
	s.refuse(breakConfig + "systemctl restart dragoman")
	s.refuse("systemctl status dragoman --full --lines 0", "Active: failed", "status=3)", "log.levl")
	s.run("journalctl -u dragoman -p err --lines 3", "log.levl")
	s.run(repairConfig + "systemctl start dragoman")
}

// restore also checks that the commands use the store that only the unit names.
func (s *site) restore() {
	<-time.After(store.NodeLease) // until then, the crashed nodes count as running
	s.run(s.commands("operations.md", "Back up"), "rooms 1")
	s.run("dragoman room create after-backup --keep")
	s.run(s.commands("operations.md", "Restore"), "restored")
	if rooms := s.run("dragoman room list", "stand-up"); strings.Contains(rooms, "after-backup") {
		s.t.Errorf("the restore has kept a later room:\n%s", rooms)
	}
	s.write(dropIn, []byte("[Service]\nEnvironment=DRAGOMAN_DATA_DIR=/var/lib/dragoman/moved\n"))
	s.run("systemctl daemon-reload\n" + s.commands("operations.md", "Restore"))
	s.run("dragoman room create after-move --keep")
	s.run(s.commands("operations.md", "Back up"), "rooms 2")
	s.refuse("chmod 600 "+dropIn+"; cd /; runuser -u dragoman -- dragoman store backup - >/dev/null", "run the command as root")
	s.run("dragoman store restore --data-dir /srv/copy /var/backups/dragoman.backup; ls /srv/copy", "dragoman.db")
}

func (s *site) purge() {
	s.run("apt remove dragoman; ls /etc/dragoman", "dragoman.yaml", "admin.key")
	s.refuse("systemctl is-active dragoman", "inactive")
	s.run("touch /etc/dragoman/store.key; apt purge dragoman", "/var/lib/dragoman was kept")
	s.run("ls /var/lib/dragoman", "dragoman.db")
	if left := s.run("ls -A /etc/dragoman; find /etc/systemd /run /usr/bin -name dragoman -o -name dragoman.service"); left != "store.key" {
		s.t.Errorf("the purge has left %q", left)
	}
}

// upgrade installs the previous release on a clean host, and upgrades it.
func (s *site) upgrade() {
	s.run("rm -r /etc/dragoman /var/lib/dragoman")
	s.write(dropIn, []byte("[Service]\nTimeoutStopSec=2s\n")) // the node must extend it for a drain
	s.install("/srv/old")
	s.run(createRoom+"\n"+printVersion, "0.11.0")
	s.switchRelease("/srv/new", "Upgrade")
	if version := s.run(printVersion); strings.Contains(version, "0.11.0") {
		s.t.Errorf("the old release still runs:\n%s", version)
	}
	s.refuse(breakConfig + "systemctl reload dragoman")
	s.run(repairConfig + "dragoman room create after-upgrade --keep")
}

func (s *site) rollBack() {
	s.switchRelease("/srv/old", "Roll back")
	s.run(printVersion, "0.11.0")
	s.run("dragoman room list", "stand-up", "after-upgrade")
}

// switchRelease follows a section of docs/upgrade.md during a meeting, with the package in a directory.
func (s *site) switchRelease(dir, heading string) {
	pid, m := s.property("MainPID"), s.meet()
	before, restart, _ := strings.Cut(s.commands("upgrade.md", heading), "systemctl restart")
	s.run("cd "+dir+"\n"+before, "is valid")

	// The unit of one release reloads the node of the other.
	s.run("systemctl reload dragoman")
	s.await("the node has reloaded", func() bool { return strings.Contains(s.run("journalctl -b _PID="+pid), "configuration reloaded") })

	s.run("systemctl restart --no-block" + restart)
	s.await("the node drains", func() bool { return s.property("StatusText") == "draining" })
	<-time.After(3 * time.Second) // outlasts TimeoutStopSec
	s.join(m, "ahoy", "Cleo")
	s.expectMedia(m)
	s.leave(m)
	s.awaitNewNode(pid)
	s.leave(s.meet())
}
