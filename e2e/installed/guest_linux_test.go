//go:build long && !race

package installed

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"dragoman/e2e/node"
)

const (
	guestDir     = "../../bin/guest/"
	guestAddress = "192.0.2.2"
	patience     = 5 * time.Minute // an emulated guest is about twenty times slower than its host
)

// TestMain runs the tests in a network namespace, in which the guest is the only other host.
func TestMain(m *testing.M) {
	const isolated = "INSTALLED_TEST_ISOLATED"
	if os.Getenv(isolated) != "" {
		os.Exit(m.Run())
	}
	build := exec.Command("make", "-s", "-C", "../..", "package", "ARCHES=amd64", "PACKAGES=bin/guest/packages", "MAINTAINER=Test <test@example.org>")
	tests := exec.Command("/proc/self/exe", os.Args[1:]...)
	tests.Env = append(os.Environ(), isolated+"=1")
	tests.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	for _, cmd := range []*exec.Cmd{exec.Command("rm", "-rf", guestDir+"packages"), build, tests} {
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v; the test needs root and \"make guest\"\n", cmd, err)
			os.Exit(1)
		}
	}
}

// guest is a running virtual machine. Its disk returns to the state of "make guest" when it ends.
type guest struct {
	t    *testing.T // the current step
	qemu *node.Process
	ssh  *ssh.Client
}

func bootGuest(t *testing.T) *guest {
	t.Helper()
	// Clients reach only the ports 22 and 443, so their media must pass through nginx.
	const network = `ip link set lo up
ip tuntap add guest mode tap
ip address add 192.0.2.1/24 dev guest
ip link set guest up
ip rule add to 192.0.2.2 ipproto udp prohibit
ip rule add to 192.0.2.2 ipproto tcp dport 444-65534 prohibit`
	if out, err := exec.Command("sh", "-ec", network).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	g := &guest{t: t}
	g.launch("-accel", "kvm", "-accel", "tcg")
	// Inside some virtual machines, KVM opens but cannot run a guest. QEMU then pauses instead of emulating.
	hasKVMFailed := func() bool { return strings.Contains(g.qemu.Log.String(), "KVM internal error") }
	g.await("the guest listens", func() bool { return hasKVMFailed() || isGuestListening() })
	if hasKVMFailed() {
		t.Log("KVM failed to run the guest; emulating its processor")
		g.qemu.Kill()
		g.launch("-accel", "tcg")
	}
	g.connect()
	t.Cleanup(func() { g.ssh.Close() })
	return g
}

func (g *guest) launch(accelerators ...string) {
	g.t.Helper()
	g.qemu = node.Launch(g.t, exec.Command("qemu-system-x86_64", append(accelerators, "-smp", "2", "-m", "2048",
		"-nodefaults", "-display", "none", "-serial", "stdio", "-device", "virtio-rng-pci",
		"-kernel", guestDir+"kernel", "-initrd", guestDir+"initrd", "-append", "root=/dev/vda rw console=ttyS0 quiet mitigations=off",
		"-drive", "file="+guestDir+"disk,format=raw,if=virtio,snapshot=on",
		"-nic", "tap,ifname=guest,script=no,downscript=no,model=virtio-net-pci")...))
}

func isGuestListening() bool {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(guestAddress, "22"), 5*time.Second)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// connect waits until the guest has booted.
func (g *guest) connect() {
	g.t.Helper()
	cfg := &ssh.ClientConfig{User: "root", HostKeyCallback: ssh.InsecureIgnoreHostKey(), Timeout: 5 * time.Second}
	g.await("SSH accepts root", func() bool {
		client, err := ssh.Dial("tcp", net.JoinHostPort(guestAddress, "22"), cfg)
		if err == nil {
			g.ssh = client
		}
		return err == nil
	})
	g.try("systemctl is-system-running --wait")
}

func (g *guest) reboot() {
	g.t.Helper()
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	before := g.run(bootID)
	g.try("systemctl reboot")
	g.await("the guest has shut down", func() bool {
		ctx, cancel := context.WithTimeout(g.t.Context(), 10*time.Second)
		defer cancel()
		_, err := g.execute(ctx, "true", nil)
		return err != nil
	})
	g.await("the guest has booted again", func() bool {
		g.ssh.Close()
		g.connect()
		id, err := g.try(bootID)
		return err == nil && id != before
	})
}

// await polls a condition.
func (g *guest) await(what string, met func() bool) {
	g.t.Helper()
	for timeout := time.After(patience); !met(); {
		select {
		case <-time.After(2 * time.Second):
		case <-g.qemu.Exited:
			g.t.Fatalf("QEMU ended while the test waited until %s", what)
		case <-timeout:
			g.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// execute runs a script as root, and returns its output. If ctx ends first, it closes the connection.
func (g *guest) execute(ctx context.Context, script string, input io.Reader) (string, error) {
	client := g.ssh
	defer context.AfterFunc(ctx, func() { client.Close() })()
	session, err := client.NewSession()
	if err != nil {
		return "", err
	}
	defer session.Close()
	session.Stdin = input
	out, err := session.CombinedOutput("set -e; exec 2>&1; export DEBIAN_FRONTEND=noninteractive\n" + script)
	return strings.TrimSpace(string(out)), err
}

func (g *guest) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(g.t.Context(), patience)
	defer cancel()
	return g.execute(ctx, script, nil)
}

// run runs a script that must succeed, and print each of the texts.
func (g *guest) run(script string, want ...string) string {
	g.t.Helper()
	out, err := g.try(script)
	if err != nil {
		g.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	g.expect(out, want...)
	return out
}

// refuse runs a script that must fail, and print each of the texts.
func (g *guest) refuse(script string, want ...string) {
	g.t.Helper()
	out, err := g.try(script)
	if err == nil {
		g.t.Errorf("%s succeeded:\n%s", script, out)
	}
	g.expect(out, want...)
}

func (g *guest) expect(out string, want ...string) {
	g.t.Helper()
	for _, w := range want {
		if !strings.Contains(out, w) {
			g.t.Errorf("no %q in\n%s", w, out)
		}
	}
}

func (g *guest) write(name string, data []byte) {
	g.t.Helper()
	if out, err := g.execute(g.t.Context(), "install -D -m 644 /dev/stdin "+name, bytes.NewReader(data)); err != nil {
		g.t.Fatalf("write %s: %v\n%s", name, err, out)
	}
}

// step runs a subtest on the guest. A failed step ends the test, because the later ones build on it.
func (g *guest) step(name string, do func()) {
	test := g.t
	test.Helper()
	passed := test.Run(name, func(t *testing.T) {
		g.t = t
		do()
	})
	g.t = test
	if !passed {
		journal, _ := g.try("systemctl status dragoman --lines 0 || true; journalctl -u dragoman --lines 60 | cut -c 1-400")
		test.Fatal(journal)
	}
}
