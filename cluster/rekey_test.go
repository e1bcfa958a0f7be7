package cluster_test

import (
	"bytes"
	"encoding/base64"
	"os"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/clustertest"
	"dragoman/e2e/testkit"
)

// keyedNode is a node on real sockets with its own key file.
type keyedNode struct {
	*cluster.Running
	t       *testing.T
	keyFile string
}

func startKeyed(t *testing.T, name string, seed *keyedNode, keys ...[]byte) *keyedNode {
	t.Helper()
	s := settings(t, name)
	n := &keyedNode{t: t, keyFile: s.KeyFile}
	n.writeKeys(keys...)
	if seed != nil {
		self, _ := seed.Gossip.View().Get(seed.Self())
		s.Seeds = []string{self.Gossip}
	}
	local := bridge.NewLocal(bridge.LocalConfig{})
	var err error
	if n.Running, err = cluster.Start(s, cluster.Parts{Local: local}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		n.Close()
		_ = n.Gossip.Close()
		_ = local.Close(t.Context())
	})
	return n
}

func (n *keyedNode) writeKeys(keys ...[]byte) {
	text := ""
	for _, k := range keys {
		text += base64.StdEncoding.EncodeToString(k) + "\n"
	}
	if err := os.WriteFile(n.keyFile, []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// reload reloads the given keys, and expects an error with the given text, or none.
func (n *keyedNode) reload(refusal string, keys ...[]byte) {
	n.t.Helper()
	n.writeKeys(keys...)
	if err := n.Rekey(); (err != nil) != (refusal != "") || err != nil && !strings.Contains(err.Error(), refusal) {
		n.t.Fatalf("Rekey = %v, want %q", err, refusal)
	}
}

func waitForLinks(t *testing.T, nodes ...*keyedNode) {
	t.Helper()
	deadline := time.After(testkit.Timeout)
	for _, n := range nodes {
		for len(n.Inspect(t.Context())) < len(nodes) || len(n.Faults()) > 0 {
			select {
			case <-time.After(10 * time.Millisecond):
			case <-deadline:
				t.Fatalf("%s is not linked to all nodes: %+v", n.Self(), n.Faults())
			}
		}
	}
}

// After a rotation without restarts, a node that has only the new key links to the running ones, as the dialing and
// as the accepting side. A step that comes too early is refused.
func TestRotateKey(t *testing.T) {
	old, next := []byte(clustertest.Key()), bytes.Repeat([]byte{7}, 32)
	a := startKeyed(t, "a", nil, old)
	c := startKeyed(t, "c", a, old)
	waitForLinks(t, a, c)
	a.reload("", old, next)
	a.reload("node c does not accept key", next, old)
	c.reload("", old, next)
	a.reload("", next, old)
	a.reload("node c still encrypts", next)
	if ids := a.KeyIDs(); len(ids) != 2 {
		t.Errorf("a refused file changed the keys to %v", ids)
	}
	c.reload("", next, old)
	a.reload("", next)
	c.reload("", next)
	waitForLinks(t, a, c, startKeyed(t, "b", a, next))
}
