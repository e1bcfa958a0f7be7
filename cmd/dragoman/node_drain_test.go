package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

func TestDrainWatcher(t *testing.T) {
	other := admin.Node{ID: "b-1", Name: "b", State: "up", Answers: true, Self: true, Usage: &admin.Usage{}}
	draining := func(clients int) admin.Node {
		return admin.Node{ID: "a-1", Name: "a", State: "draining", Answers: true, Usage: &admin.Usage{Clients: clients, DrainEnds: time.Unix(1e9, 0)}}
	}
	without := func(state, reason string) admin.Node {
		return admin.Node{ID: "a-1", Name: "a", State: state, Unanswered: reason}
	}
	restarted := admin.Node{ID: "a-2", Name: "a", State: "up", Answers: true, Usage: &admin.Usage{Clients: 4}}
	cancelled := restarted
	cancelled.ID = "a-1"
	for name, c := range map[string]struct {
		states []admin.Node // one for each second; the wait must end at the last
		alone  bool
		want   string
	}{
		"clients leave":      {states: []admin.Node{draining(2), draining(1), draining(0)}, want: "a has no clients"},
		"a pause":            {states: []admin.Node{draining(1), without("draining", admin.NodeNotResponding), draining(0)}, want: "a does not respond"},
		"lost":               {states: []admin.Node{draining(1), without(admin.NodeLost, admin.NodeLost)}, want: "failed: node a is lost"},
		"cancelled":          {states: []admin.Node{draining(1), cancelled}, want: "was cancelled"},
		"restarted":          {states: []admin.Node{draining(1), restarted}, want: "has stopped"},
		"previous release":   {states: []admin.Node{without("draining", admin.NodeTooOld)}, want: "too old"},
		"a page is reloaded": {states: []admin.Node{draining(1), draining(0), draining(1), draining(0), draining(0), draining(0)}, alone: true, want: "no clients"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out bytes.Buffer
				w := drainWatcher{command: &cobra.Command{}, node: "a"}
				w.command.SetOut(&out)
				w.command.SetErr(&out)
				for i, state := range c.states {
					nodes := []admin.Node{state, other}
					if c.alone {
						nodes = nodes[:1]
					}
					done, err := w.check(nodes)
					if err != nil {
						out.WriteString(err.Error())
					}
					if ended := done || err != nil; ended != (i == len(c.states)-1) {
						t.Fatalf("step %d: ended = %v\n%s", i, ended, &out)
					}
					time.Sleep(time.Second) // virtual time
				}
				if !strings.Contains(out.String(), c.want) {
					t.Errorf("no %q in\n%s", c.want, &out)
				}
			})
		})
	}
}

func TestNewCommandsExplainAnOldNode(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/nodes" {
			io.WriteString(w, `{"nodes":[]}`)
			return
		}
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"error":{"code":"not_found","message":"unknown API path"}}`)
	}))
	defer old.Close()
	contains(t, want(t, exitFailed, "room", "set", "board", "--max=3", "--url="+old.URL), "too old")
	contains(t, want(t, exitFailed, "node", "forget", "node2", "--url="+old.URL), "too old")
	contains(t, want(t, 0, "node", "list", "--url="+old.URL), "not part of a cluster")
}
