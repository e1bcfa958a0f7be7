package livekittest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"dragoman/bridge/bridgetest"
	"dragoman/bridge/bridgetest/vacant"
)

// process is a server that runs, or has run.
type process struct {
	binary string
	file   string // its configuration
	addr   string
	udp    int // the port of media
	cmd    *exec.Cmd
	ended  chan struct{} // closed when cmd has
}

// configuration has clients come in by loopback. Relays take ports that nobody is given who
// asks for any.
const configuration = `port: %d
bind_addresses: ["127.0.0.1"]
rtc: {udp_port: %d, tcp_port: 0, node_ip: 127.0.0.1, use_external_ip: false, enable_loopback_candidate: true,
      interfaces: {includes: [lo]}, ips: {includes: ["127.0.0.1/32"]}}
turn: {enabled: true, udp_port: %d, bind_addresses: ["127.0.0.1"], relay_range_start: 20000, relay_range_end: 29999,
       allow_restricted_peer_cidrs: ["127.0.0.0/8"]}
keys: {%s: "%s"}
logging: {level: warn}
`

// launch starts a server whose configuration is in a directory, on other ports if somebody was
// faster.
func launch(dir string, o Options) (p *process, err error) {
	const tries = 5
	for range tries {
		if p, err = try(dir, o); !errors.Is(err, errEnded) {
			break
		}
	}
	return p, err
}

func try(dir string, o Options) (*process, error) {
	binary, err := build()
	if err != nil {
		return nil, err
	}
	var ports [3]int // a server that is down for a while gets them again
	for i := range ports {
		if ports[i], err = vacant.Port(); err != nil {
			return nil, err
		}
	}
	p := &process{binary: binary, file: filepath.Join(dir, "livekit.yaml"), addr: fmt.Sprintf("127.0.0.1:%d", ports[0]), udp: ports[1]}
	text := fmt.Sprintf(configuration, ports[0], ports[1], ports[2], Key, Secret)
	if o.Webhook != "" {
		text += fmt.Sprintf("webhook: {api_key: %s, urls: [%q]}\n", Key, o.Webhook)
	}
	if err := os.WriteFile(p.file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	return p, p.start()
}

// build returns the server's binary. "make test-long" has made it before, by the same rule;
// otherwise it takes some minutes, once.
var build = sync.OnceValues(func() (string, error) {
	root, err := filepath.Abs(".")
	for err == nil {
		if _, missing := os.Stat(filepath.Join(root, "e2e", "livekitd")); missing == nil {
			break
		}
		if filepath.Dir(root) == root {
			return "", errors.New("the folder of the LiveKit server's module was not found above this package")
		}
		root = filepath.Dir(root)
	}
	if err != nil {
		return "", err
	}
	binary, module := filepath.Join(root, "bin", "livekit-server"), filepath.Join(root, "e2e", "livekitd")
	made, err := os.Stat(binary)
	if asked, missing := os.Stat(filepath.Join(module, "go.mod")); err == nil && missing == nil && made.ModTime().After(asked.ModTime()) {
		return binary, nil
	}
	cmd := exec.Command("go", "build", "-C", module, "-o", binary, "github.com/livekit/livekit-server/cmd/server") //nolint:noctx // it ends by itself
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build a LiveKit server: %w\n%s", err, out)
	}
	return binary, nil
})

// errEnded is why a server does not answer that has given up.
var errEnded = errors.New("LiveKit has ended")

// start returns when the server answers.
func (p *process) start() error {
	p.cmd = exec.Command(p.binary, "--config", p.file) //nolint:noctx // kill ends it
	out := &strings.Builder{}
	p.cmd.Stdout, p.cmd.Stderr = out, out
	if err := p.cmd.Start(); err != nil {
		return fmt.Errorf("start LiveKit: %w", err)
	}
	cmd, ended := p.cmd, make(chan struct{})
	p.ended = ended
	go func() {
		defer close(ended)
		_ = cmd.Wait() // out says why
	}()
	ctx, cancel := context.WithTimeout(context.Background(), bridgetest.Timeout)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !p.answers(ctx) {
		select {
		case <-tick.C:
		case <-ended:
			p.cmd = nil
			return fmt.Errorf("%w:\n%s", errEnded, out)
		case <-ctx.Done():
			p.kill()
			return fmt.Errorf("LiveKit does not answer:\n%s", out)
		}
	}
	return nil
}

func (p *process) answers(ctx context.Context) bool {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.addr, nil)
	if err != nil {
		return false
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return false
	}
	_ = answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

func (p *process) kill() {
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Kill()
	<-p.ended
	p.cmd = nil
}
