//go:build long && !race

package whip

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge/store/storetest"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

const previousRelease = "../../bin/dragoman-f81e182b"

// The room moves from a node of the previous release to an upgraded one and back. No player loses its media or is unlisted.
func TestPlayersBesideThePreviousRelease(t *testing.T) {
	dir, store, secret := t.TempDir(), storetest.URL(t), make([]byte, 32)
	rand.Read(secret)
	check(t, os.WriteFile(filepath.Join(dir, "keys"), []byte(base64.StdEncoding.EncodeToString(secret)), 0o600))
	serve := func(binary, name string, env ...string) (*node.Process, *ctl.Client) {
		file := filepath.Join(dir, name+".yaml")
		check(t, os.WriteFile(file, fmt.Appendf(nil, `load: {cores: -1}
drain: {timeout: 10m}
store: {url: %q, key: a key that all nodes share}
cluster: {node: %s, key_file: %s/keys, bind: "127.0.0.1:0", link: {listen: "127.0.0.1:0"}}
`, store, name, dir), 0o600))
		cmd := exec.Command(binary, "serve", "--dev", "--config", file)
		cmd.Env = append(node.FreePortEnv(), env...)
		p := node.Serve(t, cmd)
		return p, node.Operator("http://" + p.Ports.Admin)
	}
	old, oldOperator := serve(previousRelease, "old")
	encoder := connect(t, "http://"+old.Ports.HTTP+"/whip/demo", "")
	key := must(oldOperator.CreateStreamKey(t.Context(), admin.StreamKeyRequest{Room: "demo", Name: "Foyer", Play: true}))(t)
	upgraded, operator := serve(node.Binary(t), "upgraded", "DRAGOMAN_CLUSTER_SEEDS="+old.Ports.Gossip)

	var players []client
	play := func(p *node.Process) {
		players = append(players, connect(t, "http://"+p.Ports.HTTP+"/whep/demo", key.Key))
	}
	expect := func(want string) {
		t.Helper()
		for _, c := range []*ctl.Client{oldOperator, operator} {
			var last string
			upgraded.Await("the room has "+want, func() bool {
				if names := listNames(t, c); names != last {
					last = names
					t.Log(names)
				}
				return last == want
			})
		}
		for _, p := range players {
			since := p.await(t, "video", showing(encoder)).Packets
			p.await(t, "video", func(s synth.Stats) bool { return s.Packets > since+5 })
		}
	}
	handOver := func(from, to *ctl.Client) {
		t.Helper()
		awaitNodes := func(what string, met func([]admin.Node) bool) {
			upgraded.Await(what, func() bool { all, err := from.Nodes(t.Context()); return err == nil && met(all) })
		}
		check(t, to.Drain(t.Context(), "", false))
		awaitNodes("both nodes are up", func(all []admin.Node) bool {
			return len(all) == 2 && !slices.ContainsFunc(all, func(n admin.Node) bool { return !n.Answers || n.State != "up" })
		})
		check(t, from.Drain(t.Context(), "", true))
		awaitNodes("the room has moved", func(all []admin.Node) bool {
			return slices.ContainsFunc(all, func(n admin.Node) bool { return n.Self && len(n.Rooms) == 0 })
		})
	}

	expect("Stream")
	play(old)
	play(upgraded)
	expect("Foyer, Foyer, Stream")
	handOver(oldOperator, operator)
	play(upgraded)
	play(upgraded)
	expect("Foyer, Foyer, Foyer (2), Stream")
	handOver(operator, oldOperator)
	expect("Foyer, Foyer, Foyer, Foyer, Stream")
	handOver(oldOperator, operator)
	expect("Foyer, Foyer, Foyer, Foyer, Stream")
}

// listNames returns the sorted names of the participants, or "" if the node cannot find the room.
func listNames(t *testing.T, c *ctl.Client) string {
	room, _ := c.Room(t.Context(), "demo")
	var names []string
	for _, p := range room.Participants {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
