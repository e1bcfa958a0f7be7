//go:build long && linux

package doctor

import (
	"bufio"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

const postfixPassword = "open-sesame"

// postfixMain has no transport that opens a connection: every accepted mail ends in the folder inbox.
const postfixMain = `compatibility_level = 3.6
queue_directory = DIR/queue
data_directory = DIR/data
daemon_directory = ROOT/usr/lib/postfix/sbin
shlib_directory = ROOT/usr/lib/postfix
meta_directory = ROOT/etc/postfix
import_environment = LD_LIBRARY_PATH MAIL_CONFIG
maillog_file = /dev/stdout
mail_owner = daemon
setgid_group = mail
myhostname = mail.example.org
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
mydestination =
mynetworks =
alias_maps =
smtpd_peername_lookup = no
virtual_mailbox_domains = example.org
virtual_mailbox_base = DIR/mail
virtual_mailbox_maps = static:inbox/
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
default_transport = virtual
smtpd_tls_security_level = may
smtpd_tls_chain_files = DIR/server.pem
smtpd_sasl_auth_enable = yes
cyrus_sasl_config_path = DIR/sasl
smtpd_helo_restrictions = reject_non_fqdn_helo_hostname
smtpd_relay_restrictions = permit_sasl_authenticated, reject_unauth_destination
`

const postfixMaster = `ADDRESS inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
tlsmgr unix - - n 1000? 1 tlsmgr
anvil unix - - n - 1 anvil
proxymap unix - - n - - proxymap
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
virtual unix - n n - - virtual
postlog unix-dgram n - n - 1 postlogd
`

// postfix is Debian's Postfix with saslauthd, on loopback. Without a mech_list, it offers mechanisms that saslauthd cannot verify.
type postfix struct {
	*testing.T
	root, dir, address string
	roots              *x509.CertPool
	passwordChecks     atomic.Int32
}

// startPostfix needs root. The settings override those of postfixMain.
func startPostfix(t *testing.T, settings ...string) *postfix {
	p := &postfix{T: t, address: vacant.Addr(t), roots: x509.NewCertPool()}
	var err error
	p.dir, err = os.MkdirTemp("", "postfix") // the path of a socket must be short
	p.check(err)
	t.Cleanup(func() { p.check(os.RemoveAll(p.dir)) })
	p.check(os.Chmod(p.dir, 0o755))
	p.root = filepath.Join(p.dir, "root") // Postfix's user may be unable to read the checkout
	if err := exec.Command("cp", "-a", "../../bin/postfix", p.root).Run(); err != nil {
		t.Fatalf("Postfix is missing; run make postfix: %v", err)
	}
	p.createFolders("root", "sasl", "queue", "queue/pid", "socket")
	p.createFolders("nobody", "mail")
	p.createFolders("daemon", "data", "queue/private", "queue/public", "queue/incoming", "queue/active", "queue/deferred", "queue/defer", "queue/bounce")
	fill := strings.NewReplacer("DIR", p.dir, "ROOT", p.root, "ADDRESS", p.address).Replace
	p.write("main.cf", fill(postfixMain+strings.Join(settings, "\n")+"\n"))
	p.write("master.cf", fill(postfixMaster))
	p.write("sasl/smtpd.conf", fill("pwcheck_method: saslauthd\nsaslauthd_path: DIR/socket/mux\n"))
	p.write("server.pem", p.createCertificate())
	p.start("usr/sbin/saslauthd", "-d", "-n", "1", "-m", filepath.Join(p.dir, "socket"), "-a", "rimap", "-O", strings.Replace(p.servePasswords(), ":", "/", 1))
	p.start("usr/lib/postfix/sbin/master", "-c", p.dir, "-s")
	p.await("Postfix and saslauthd listen", func() bool {
		_, err := os.Stat(filepath.Join(p.dir, "socket/mux"))
		return err == nil && tryConnect(t.Context(), p.address, nil) == nil
	})
	return p
}

func (p *postfix) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *postfix) createFolders(owner string, names ...string) {
	u, err := user.Lookup(owner)
	p.check(err)
	uid, err := strconv.Atoi(u.Uid)
	p.check(err)
	for _, name := range names {
		path := filepath.Join(p.dir, name)
		p.check(errors.Join(os.Mkdir(path, 0o755), os.Chmod(path, 0o755), os.Chown(path, uid, -1)))
	}
}

func (p *postfix) write(name, text string) {
	path, past := filepath.Join(p.dir, name), time.Now().Add(-time.Minute) // Postfix waits for a file that has just changed
	p.check(errors.Join(os.WriteFile(path, []byte(text), 0o644), os.Chmod(path, 0o644), os.Chtimes(path, past, past)))
}

// createCertificate returns a key and a certificate for 127.0.0.1, and trusts it.
func (p *postfix) createCertificate() string {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	p.roots.AddCert(certified.Certificate())
	key, err := x509.MarshalPKCS8PrivateKey(certified.TLS.Certificates[0].PrivateKey)
	p.check(err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw}))
}

// servePasswords starts the IMAP server at which saslauthd verifies a password, and returns its address.
func (p *postfix) servePasswords() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	p.check(err)
	p.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			fmt.Fprint(conn, "* OK\r\n")
			login, _ := bufio.NewReader(conn).ReadString('\n')
			p.passwordChecks.Add(1)
			tag, _, _ := strings.Cut(login, " ")
			fmt.Fprintf(conn, "%s %s\r\n", tag, map[bool]string{true: "OK", false: "NO"}[strings.Contains(login, `"`+postfixPassword+`"`)])
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func (p *postfix) start(program string, args ...string) {
	cmd := exec.CommandContext(p.Context(), filepath.Join(p.root, program), args...)
	cmd.Env = []string{"LD_LIBRARY_PATH=" + filepath.Join(p.root, "usr/lib/postfix")}
	log, err := os.Create(filepath.Join(p.dir, filepath.Base(program)+".log"))
	p.check(err)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	p.check(errors.Join(cmd.Start(), log.Close()))
	p.Cleanup(func() {
		_ = cmd.Wait() // the end of the test kills it
		if text, _ := os.ReadFile(log.Name()); p.Failed() {
			p.Logf("%s:\n%s", program, text)
		}
	})
}

func (p *postfix) await(what string, met func() bool) {
	p.Helper()
	for deadline := time.Now().Add(testkit.Timeout); !met(); <-time.After(50 * time.Millisecond) { // polls
		if time.Now().After(deadline) {
			p.Fatal("timed out waiting until", what)
		}
	}
}

// readInbox waits for a number of delivered mails, and returns all of them.
func (p *postfix) readInbox(n int) (all string) {
	p.Helper()
	var names []string
	p.await("the mails are delivered", func() bool {
		names, _ = filepath.Glob(filepath.Join(p.dir, "mail/inbox/new/*"))
		return len(names) >= n
	})
	for _, name := range names {
		text, err := os.ReadFile(name)
		p.check(err)
		all += string(text)
	}
	return all
}
