//go:build long && linux

package livekit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"golang.org/x/sync/errgroup"

	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// A contender is a server process whose CPU time is measured.
type contender struct {
	name, url, secret string
	addr              string // of the other dialects; empty for LiveKit
	pid               int
	api               *lksdk.RoomServiceClient

	clients  []*lksdk.Room
	received atomic.Int64 // by all clients: data packets, changes of attributes, and bytes of streams
}

// startContenders starts a node with SQLite on disk, and a LiveKit server. webhook may be empty.
func startContenders(b *testing.B, webhook string) [2]*contender {
	dir, hooks := b.TempDir(), ""
	if webhook != "" {
		hooks = fmt.Sprintf(", webhooks: [{url: %q}]", webhook)
	}
	file := filepath.Join(dir, "dragoman.yaml")
	text := fmt.Sprintf("data_dir: %q\nlog: {level: warn}\ndialects: [{name: ahoy}, {name: asn}, {name: k3k}, {name: nkmedia}, {name: spreed}, {name: livekit%s}]\n", dir, hooks)
	noError(b, os.WriteFile(file, []byte(text), 0o600))
	p := node.Serve(b, exec.Command(node.Binary(b), append([]string{"serve", "--dev", "-c", file}, node.FreePortFlags()...)...))
	peer := livekittest.Start(b, livekittest.Options{Webhook: webhook})
	both := [2]*contender{
		{name: "dragoman", url: "ws://" + p.Ports.HTTP + "/livekit", secret: "secret", addr: p.Ports.HTTP, pid: p.Process.Pid},
		{name: "livekit", url: peer.URL(), secret: peer.Secret(), pid: peer.PID()},
	}
	for _, c := range both {
		c.api = lksdk.NewRoomServiceClient(c.url, livekittest.Key, c.secret)
		b.Cleanup(c.leave)
	}
	return both
}

func noError(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// roomOf and identityOf name the client with an index.
func (s shape) roomOf(i int) string { return fmt.Sprint(s.prefix, "room", i%s.rooms) }
func identityOf(i int) string       { return fmt.Sprint("user", i) }

// join fills the rooms of a shape with clients that publish nothing. Each has two attributes.
func (c *contender) join(b *testing.B, s shape) {
	var joins errgroup.Group
	joins.SetLimit(4)
	c.clients = make([]*lksdk.Room, s.rooms*s.size)
	for i := range c.clients {
		joins.Go(func() (err error) {
			c.clients[i], err = c.connect(s.roomOf(i), identityOf(i))
			return err
		})
	}
	noError(b, joins.Wait())
	for _, client := range c.clients {
		c.await(b, "a client knows all others", func() bool { return len(client.GetRemoteParticipants()) == s.size-1 })
	}
}

func (c *contender) connect(room, identity string) (*lksdk.Room, error) {
	token, err := auth.NewAccessToken(livekittest.Key, c.secret).SetIdentity(identity).
		SetAttributes(map[string]string{"department": "research", "avatar": "https://example.org/" + identity}).
		SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: room, CanUpdateOwnMetadata: new(true)}).ToJWT()
	if err != nil {
		return nil, err
	}
	events := lksdk.NewRoomCallback()
	events.OnDataPacket = func(lksdk.DataPacket, lksdk.DataReceiveParams) { c.received.Add(1) }
	events.OnAttributesChanged = func(changed map[string]string, _ lksdk.Participant) {
		if changed["status"] != "" {
			c.received.Add(1)
		}
	}
	client, err := lksdk.ConnectToRoomWithToken(c.url, token, events, lksdk.WithDisableRegionDiscovery(), lksdk.WithConnectTimeout(testkit.Timeout))
	if err != nil {
		return nil, err
	}
	err = client.RegisterByteStreamHandler("file", func(r *lksdk.ByteStreamReader, _ string) { c.received.Add(int64(len(r.ReadAll()))) })
	if err != nil {
		return client, err
	}
	return client, client.RegisterRpcMethod("echo", func(call lksdk.RpcInvocationData) (string, error) { return call.Payload, nil })
}

func (c *contender) leave() {
	var leaves errgroup.Group
	leaves.SetLimit(8)
	for _, client := range c.clients {
		leaves.Go(func() error {
			if client != nil {
				client.Disconnect()
			}
			return nil
		})
	}
	_ = leaves.Wait() // none fails
	c.clients = nil
}

func (c *contender) await(b *testing.B, what string, met func() bool) {
	b.Helper()
	for deadline := time.Now().Add(testkit.Timeout); !met(); <-time.After(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			b.Fatalf("%s: timed out waiting until %s", c.name, what)
		}
	}
}

// deliver calls send, and waits until the clients have received that many more units.
func (c *contender) deliver(b *testing.B, units int, send func() error) {
	b.Helper()
	want := c.received.Load() + int64(units)
	noError(b, send())
	c.await(b, "all clients have received the message", func() bool { return c.received.Load() >= want })
}

// measure returns the CPU time of the server for some work, in microseconds. It includes the work that the server does
// shortly afterwards, and subtracts the cost of the idle server just before.
func (c *contender) measure(b *testing.B, work func()) float64 {
	const quiet, afterwards = 500 * time.Millisecond, 100 * time.Millisecond
	during := func(f func()) (cpu, wall float64) {
		before, start := testkit.CPUTime(b, c.pid), time.Now()
		f()
		return (testkit.CPUTime(b, c.pid) - before).Seconds(), time.Since(start).Seconds()
	}
	idleCPU, idleWall := during(func() { <-time.After(quiet) })
	cpu, wall := during(func() {
		work()
		<-time.After(afterwards)
	})
	return 1e6 * (cpu - idleCPU/idleWall*wall)
}

// compare adds a row. In each iteration, both servers do an operation n times, in alternating order.
func compare(b *testing.B, both [2]*contender, name string, n int, operation func(b *testing.B, c *contender, i int)) {
	b.Run(name, func(b *testing.B) {
		<-time.After(2 * time.Second) // the work of earlier joins must not pass for the idle cost
		var used [2]float64
		rounds := 0
		for ; b.Loop(); rounds++ {
			for _, side := range []int{rounds % 2, 1 - rounds%2} {
				used[side] += both[side].measure(b, func() {
					for i := range n {
						operation(b, both[side], rounds*n+i)
					}
				})
			}
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(used[0]/used[1], "ratio")
		for side, c := range both {
			b.ReportMetric(used[side]/float64(rounds*n), c.name+"-µs")
		}
	})
}
