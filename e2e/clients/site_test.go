//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dragoman/bridge/store/pgtest"
	"dragoman/dialects/admin"
	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/node"
)

// site is a cluster of two processes with one room.
type site struct {
	*testing.T
	room     string
	values   map[string]string // set by an adapter's prepare; scripts read them as probe.values
	config   string            // the file of a single node in production mode, instead of the cluster
	env      []string
	nodes    [2]*process
	pages    []*page
	recorder http.Handler // if not nil, the pages reach the nodes through it

	devices []chromedp.ExecAllocatorOption // the next page's camera and microphone; may be nil
}

// process is a node.
type process struct {
	site   *site
	number int
	log    string        // a path
	cmd    *node.Process // nil while the node is stopped
	ready  atomic.Bool   // the load balancer sends it new connections
}

func startSite(t *testing.T, clients []client) *site {
	s := &site{T: t, room: "meeting", values: map[string]string{}}
	s.must(os.MkdirAll(s.outputDir(), 0o755))
	server, err := pgtest.Start(t.Context())
	s.must(err)
	t.Cleanup(func() { _ = server.Close() })
	database, err := server.Database(t.Context())
	s.must(err)
	s.env = []string{
		"DRAGOMAN_STORE_URL=" + database, "DRAGOMAN_STORE_KEY=a key that both nodes share",
		"DRAGOMAN_HTTP_TRUSTED_PROXIES=127.0.0.1", "DRAGOMAN_DRAIN_TIMEOUT=2s",
		"DRAGOMAN_DIALECTS_LIVEKIT_AGENTS_CAPTIONS=" + agenttest.Name,
		"DRAGOMAN_CLUSTER_SEEDS=" + loopback(gossipPort) + "," + loopback(gossipPort+1),
	}
	for _, listener := range []string{"DIALECTS_AHOY", "DIALECTS_ASN", "DIALECTS_K3K", "DIALECTS_LIVEKIT", "DIALECTS_NKMEDIA", "DIALECTS_SPREED", "SIP"} {
		s.env = append(s.env, "DRAGOMAN_"+listener+"_LISTEN="+loopback(0))
	}
	for _, c := range clients {
		if c.env != nil {
			s.env = append(s.env, c.env(c)...)
		}
	}
	for i := range s.nodes {
		s.nodes[i] = s.startNode(i)
	}
	if *recordDir == "" { // in a transcript, a client must create the room
		s.must(s.nodes[0].callAdmin(http.MethodPost, "rooms", admin.Spec{ID: s.room, Keep: true}, nil))
	}
	for _, c := range clients {
		if c.prepare != nil {
			c.prepare(s)
		}
	}
	return s
}

func (s *site) startNode(number int) *process {
	n := &process{site: s, number: number}
	n.log = filepath.Join(s.outputDir(), n.name()+".log")
	s.must(os.WriteFile(n.log, nil, 0o644))
	n.start()
	return n
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// poll reports whether a condition became true in time.
func poll(ok func() bool) bool {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for start := time.Now(); !ok(); <-tick.C {
		if time.Since(start) > *patience {
			return false
		}
	}
	return true
}

// await waits for a condition, and saves the pages under the name of the step.
func (s *site) await(step string, ok func() bool) {
	s.Helper()
	reached := poll(ok)
	s.savePages(step)
	if !reached {
		s.Fatalf("%s failed; screenshots and logs are in %s", step, s.outputDir())
	}
	s.Log(step)
}

// pickNode returns the preferred node if it is ready, and otherwise the other one.
func (s *site) pickNode(preferred int) *process {
	if s.nodes[preferred].ready.Load() {
		return s.nodes[preferred]
	}
	return s.nodes[1-preferred]
}

// participantIDs returns the IDs of the room's participants by name.
func (s *site) participantIDs() map[string]string {
	var room admin.Room
	s.must(s.pickNode(0).callAdmin(http.MethodGet, "rooms/"+s.room, nil, &room))
	ids := map[string]string{}
	for _, p := range room.Participants {
		ids[p.Name] += p.ID
	}
	return ids
}

func (n *process) name() string { return fmt.Sprint("node", n.number+1) }

// addr returns the address of the shared listener.
func (n *process) addr() string { return loopback(httpPort + n.number) }

func (n *process) callAdmin(method, path string, in, out any) error {
	return node.Operator("http://"+loopback(adminPort+n.number)).Do(n.site.Context(), method, "/api/v1/"+path, in, out)
}

// start runs the node, and waits until it is ready.
func (n *process) start() {
	media := loopback(mediaPort + n.number)
	cmd := exec.Command(*binary, "serve", "--media-udp", media, "--media-tcp", media, "--http-listen", n.addr(), "--admin-listen", loopback(adminPort+n.number))
	if n.site.config != "" {
		cmd.Args = append(cmd.Args, "-c", n.site.config)
	} else {
		cmd.Args = append(cmd.Args, "--dev", "--cluster-node", n.name(),
			"--cluster-bind", loopback(gossipPort+n.number), "--cluster-link-listen", loopback(linkPort+n.number))
	}
	cmd.Env = append(os.Environ(), n.site.env...)
	n.cmd = node.LaunchWithLog(n.site, cmd, n.log)
	n.cmd.Await(n.name()+" is ready", n.isReady)
	n.ready.Store(true)
}

func (n *process) isReady() bool {
	r, err := http.Get("http://" + loopback(adminPort+n.number) + "/readyz")
	if err != nil {
		return false
	}
	defer r.Body.Close()
	return r.StatusCode == http.StatusOK
}

// stop sends a signal to a running node, and waits until it has exited.
func (n *process) stop(signal syscall.Signal) {
	if n.cmd == nil {
		return
	}
	n.ready.Store(false)
	n.cmd.Signal(signal)
	<-n.cmd.Exited
	n.cmd = nil
}

// outputDir returns the directory for this test's screenshots and logs.
func (s *site) outputDir() string { return filepath.Join(*outDir, s.Name()) }
