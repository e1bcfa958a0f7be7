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

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// process is a running or stopped server process.
type process struct {
	binary string
	file   string // the configuration file
	addr   string
	udp    int // the media port
	cmd    *exec.Cmd
	ended  chan struct{} // closed when cmd has exited
}

// configuration makes the server use loopback only. The TURN relay ports are outside the ephemeral range.
const configuration = `port: %d
bind_addresses: ["127.0.0.1"]
rtc: {udp_port: %d, tcp_port: %d, node_ip: 127.0.0.1, use_external_ip: false, enable_loopback_candidate: true,
      interfaces: {includes: [lo]}, ips: {includes: ["127.0.0.1/32"]}}
turn: {enabled: true, udp_port: %d, bind_addresses: ["127.0.0.1"], relay_range_start: 20000, relay_range_end: 29999,
       allow_restricted_peer_cidrs: ["127.0.0.0/8"]}
keys: {%s: "%s"}
logging: {level: warn}
`

// slowVideo is the configuration for Options.SlowVideo. It has the server's values for screens.
const slowVideo = `video: {stream_tracker_manager: {video: {packet_tracker: {
  1: {samples_required: 1, cycles_required: 1, cycle_duration: 2s},
  2: {samples_required: 1, cycles_required: 1, cycle_duration: 2s}}}}}
`

// launch starts a server with its configuration in dir. It retries on other ports if another process took one.
func launch(dir string, o Options) (p *process, err error) {
	const tries = 5
	for range tries {
		if p, err = launchOnce(dir, o); !errors.Is(err, errEnded) {
			break
		}
	}
	return p, err
}

func launchOnce(dir string, o Options) (*process, error) {
	binary, err := build()
	if err != nil {
		return nil, err
	}
	var ports [4]int // a restarted server reuses these ports
	for i := range ports {
		if ports[i], err = vacant.Port(); err != nil {
			return nil, err
		}
	}
	p := &process{binary: binary, file: filepath.Join(dir, "livekit.yaml"), addr: fmt.Sprintf("127.0.0.1:%d", ports[0]), udp: ports[1]}
	if !o.TCP {
		ports[3] = 0
	}
	text := fmt.Sprintf(configuration, ports[0], ports[1], ports[3], ports[2], Key, Secret)
	if o.Webhook != "" {
		text += fmt.Sprintf("webhook: {api_key: %s, urls: [%q]}\n", Key, o.Webhook)
	}
	if o.SlowVideo {
		text += slowVideo
	}
	if err := os.WriteFile(p.file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	return p, p.start()
}

// build returns the path of the server binary. "make test-long" builds it in advance by the same rule; otherwise
// the first call takes a few minutes.
var build = sync.OnceValues(func() (string, error) {
	root, err := filepath.Abs(".")
	for err == nil {
		if _, missing := os.Stat(filepath.Join(root, "e2e", "livekitd")); missing == nil {
			break
		}
		if filepath.Dir(root) == root {
			return "", errors.New("e2e/livekitd was not found in any parent directory")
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
	cmd := exec.Command("go", "build", "-C", module, "-o", binary, "github.com/livekit/livekit-server/cmd/server")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build a LiveKit server: %w\n%s", err, out)
	}
	return binary, nil
})

// errEnded means that the server exited before it became ready.
var errEnded = errors.New("the LiveKit server exited during startup")

// start starts the process and waits until it responds.
func (p *process) start() error {
	p.cmd = exec.Command(p.binary, "--config", p.file)
	out := &strings.Builder{}
	p.cmd.Stdout, p.cmd.Stderr = out, out
	if err := p.cmd.Start(); err != nil {
		return fmt.Errorf("start LiveKit: %w", err)
	}
	cmd, ended := p.cmd, make(chan struct{})
	p.ended = ended
	go func() {
		defer close(ended)
		_ = cmd.Wait() // out contains the reason
	}()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !p.responds(ctx) {
		select {
		case <-tick.C:
		case <-ended:
			p.cmd = nil
			return fmt.Errorf("%w:\n%s", errEnded, out)
		case <-ctx.Done():
			p.kill()
			return fmt.Errorf("the LiveKit server did not become ready:\n%s", out)
		}
	}
	return nil
}

func (p *process) responds(ctx context.Context) bool {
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
