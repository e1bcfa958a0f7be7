//go:build (smoke || long) && !race

package browser

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	server "dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/e2e/node"
)

// asNode is the environment variable that makes the test binary run as a node, so that a test can kill it.
const asNode = "DRAGOMAN_E2E_NODE"

// streamingNode is the environment variable that gives such a node a data directory, and lets it stream.
const streamingNode = "DRAGOMAN_E2E_STREAMING"

// The API key of a federating node, for which the development secret is too short.
const peerKey, peerSecret = "peer", "a secret of two Dragomans in a test"

// acceptPeers adds peerKey to the LiveKit dialect.
func acceptPeers(c *config.Config) {
	c.Dialects = append(slices.DeleteFunc(c.Dialects, func(d config.Dialect) bool { return d.Name == "livekit" }),
		config.Dialect{Name: "livekit", Enabled: true, Settings: map[string]any{"keys": []any{
			map[string]any{"key": "devkey", "secret": "secret"}, map[string]any{"key": peerKey, "secret": peerSecret},
		}}})
}

// configureFailover enables LiveKit, and Ahoy so that guests can create rooms.
func configureFailover(c *config.Config) {
	c.Dialects = []config.Dialect{{Name: "ahoy", Enabled: true}}
	acceptPeers(c)
}

// runNode prints a node's address and serves until standard input is closed.
func runNode() error {
	c := config.Development()
	c.HTTP.Listen, c.Admin.Listen, c.Media.UDP, c.Media.TCP = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	configureFailover(&c)
	if dir := os.Getenv(streamingNode); dir != "" {
		c.DataDir, c.Recorder.Dir, c.Recorder.Streaming, c.Load.Cores = dir, filepath.Join(dir, "recordings"), true, -1
	}
	s, err := server.New(c, server.Options{Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	if err != nil {
		return err
	}
	if err := s.Start(context.Background()); err != nil {
		return err
	}
	fmt.Println(s.Ports().HTTP)
	io.Copy(io.Discard, os.Stdin)
	return s.Close()
}

// failover is a load balancer in front of a node in a child process, with a spare node.
type failover struct {
	net.Listener
	first *exec.Cmd
	spare *node.Node

	mu      sync.Mutex
	target  string
	clients []net.Conn
}

// startNodeProcess runs runNode in a child process with additional environment variables, and returns its HTTP address.
func startNodeProcess(t *testing.T, env ...string) (process *exec.Cmd, address string) {
	t.Helper()
	process = exec.CommandContext(t.Context(), os.Args[0])
	process.Env, process.Stderr = append(append(os.Environ(), asNode+"=1"), env...), t.Output()
	_, err := process.StdinPipe()
	check(t, err)
	out, err := process.StdoutPipe()
	check(t, err, process.Start())
	t.Cleanup(func() { process.Wait() })
	_, err = fmt.Fscanln(out, &address)
	check(t, err)
	return process, address
}

func startFailover(t *testing.T) *failover {
	t.Helper()
	spare := node.Start(t, node.Options{Config: configureFailover})
	first, target := startNodeProcess(t)
	f := startBalancer(t, target)
	f.first, f.spare = first, spare
	return f
}

// startBalancer starts only the load balancer.
func startBalancer(t *testing.T, target string) *failover {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	f := &failover{Listener: l, target: target}
	t.Cleanup(func() {
		f.Close()
		f.cut()
	})
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go f.forward(c)
		}
	}()
	return f
}

func (f *failover) forward(client net.Conn) {
	defer client.Close()
	f.mu.Lock()
	f.clients = append(f.clients, client)
	target := f.target
	f.mu.Unlock()
	upstream, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		io.Copy(upstream, client)
		upstream.Close()
	}()
	io.Copy(client, upstream)
}

// cut closes all signalling sockets without a close frame. Media does not pass through here.
func (f *failover) cut() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.clients {
		c.Close()
	}
	f.clients = nil
}

// kill kills the first node. New connections go to the spare one.
func (f *failover) kill() error {
	f.routeTo(f.spare)
	return f.first.Process.Kill()
}

// routeTo sends new connections to a node.
func (f *failover) routeTo(n *node.Node) { f.setTarget(n.Ports().HTTP) }

// setTarget sends new connections to an address. With "", they fail.
func (f *failover) setTarget(addr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.target = addr
}
