//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	k3k "dragoman/dialects/k3k/client"
	"dragoman/e2e/testkit"
)

// BenchmarkSecretVotes reports a node's CPU time for the votes of k3k guests, which arrive evenly within five seconds.
// It includes the node's other work during the measurement, which idle-ms estimates. Use -benchtime=3x.
func BenchmarkSecretVotes(b *testing.B) {
	for _, run := range []struct {
		name, binary string
		voters       int
	}{{"current", "", 100}, {"current", "", 200}, {"current", "", 1000}, {"previous", previousRelease, 200}} {
		b.Run(fmt.Sprint(run.name, "/", run.voters), func(b *testing.B) {
			c := &testCluster{TB: b, dir: b.TempDir()}
			c.keys, c.database = c.keyFile("keys"), "sqlite:"+c.dir+"/db"
			n := &node{t: c, name: run.name, binary: run.binary}
			n.start()
			r := c.createEvent(n)
			chair := r.join(n, eventOwner, "join_success")
			var voters []*websocket.Conn
			for i := range run.voters {
				voters = append(voters, r.joinVoter(n, fmt.Sprint("Voter ", i, ".")))
			}
			chair.await("joined", fmt.Sprint("Voter ", run.voters-1, "."))
			var used time.Duration
			for round := 0; b.Loop(); round++ {
				poll := chair.startPoll(fmt.Sprint("Round ", round, "."), 600)
				used += n.measureVotes(poll, voters)
				chair.act("polls", "finish", map[string]any{"id": poll})
				chair.await("done", pollResult(poll, 0, run.voters))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(used.Seconds()*1000/float64(b.N), "cpu-ms")
			b.ReportMetric(n.measureVotes("", nil).Seconds()*1000, "idle-ms")
		})
	}
}

// joinVoter joins a guest that discards its messages.
func (r *moderatedRoom) joinVoter(n *node, name string) (conn *websocket.Conn) {
	r.do(name+" joins", func(ctx context.Context) error {
		pass, err := k3k.REST{Base: "http://" + n.ports.HTTP + "/k3k"}.StartInvited(ctx, r.Invite, "", "")
		if err != nil {
			return err
		}
		dialer := websocket.Dialer{Subprotocols: []string{"ticket#" + pass.Ticket, k3k.LaterProtocol}}
		if conn, _, err = dialer.DialContext(ctx, "ws://"+n.ports.HTTP+"/k3k/signaling", nil); err != nil {
			return err
		}
		return conn.WriteJSON(map[string]any{"namespace": "control", "payload": map[string]any{"action": "join", "display_name": name}})
	})
	r.Cleanup(func() { _ = conn.Close() })
	go func() {
		for {
			if _, _, err := conn.NextReader(); err != nil {
				return
			}
		}
	}()
	return conn
}

// measureVotes waits for the node to finish earlier work. The measurement includes storing the last votes.
func (n *node) measureVotes(poll string, voters []*websocket.Conn) time.Duration {
	const voting, settling = 5 * time.Second, 3 * time.Second
	<-time.After(settling)
	before, start := n.readCPUTime(), time.Now()
	vote := map[string]any{"namespace": "polls", "payload": map[string]any{"action": "vote", "poll_id": poll, "choice_id": 1}}
	for i, conn := range voters {
		<-time.After(time.Until(start.Add(voting * time.Duration(i) / time.Duration(len(voters)))))
		if err := conn.WriteJSON(vote); err != nil {
			n.t.Fatal(err)
		}
	}
	<-time.After(time.Until(start.Add(voting + settling)))
	return n.readCPUTime() - before
}

func (n *node) readCPUTime() time.Duration {
	return testkit.CPUTime(n.t, n.cmd.Process.Pid)
}
