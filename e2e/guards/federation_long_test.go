//go:build long

package guards

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cmd/serve"
)

func TestFederationWithLiveKit(t *testing.T) {
	testFederation(t, site{door: livekittest.Start(t, livekittest.Options{}).Door()})
}

func TestFederationThroughLiveKit(t *testing.T) {
	testThreeServers(t, site{door: livekittest.Start(t, livekittest.Options{}).Door()})
}

func TestFederationWithPreviousRelease(t *testing.T) {
	m, dir := newMeeting(t), t.TempDir()
	file, portsFile := filepath.Join(dir, "dragoman.yaml"), filepath.Join(dir, "ports.json")
	m.must(os.WriteFile(file, fmt.Appendf(nil, `
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
media: {udp: "127.0.0.1:0", tcp: "127.0.0.1:0"}
sip: {listen: "127.0.0.1:0"}
dialects: [{name: livekit, keys: [{key: %s, secret: %s}]}]
`, siteKey, siteSecret), 0o600))
	cmd := exec.CommandContext(t.Context(), "../../bin/dragoman-4e2bb01", "serve", "--dev", "-c", file, "--ports-file", portsFile)
	cmd.Stderr, cmd.Env = t.Output(), append(os.Environ(), "TMPDIR="+dir)
	m.must(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the context kills it
	var ports serve.Ports
	m.until("the previous release to start", func() bool {
		data, _ := os.ReadFile(portsFile)
		return json.Unmarshal(data, &ports) == nil
	})
	testFederation(t, site{
		door: guest.Door{URL: "ws://" + ports.HTTP + "/livekit", Key: siteKey, Secret: siteSecret}, admin: "http://" + ports.Admin,
	})
}
