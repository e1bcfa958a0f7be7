//go:build long && linux

package livekit

import (
	"crypto/rand"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

var shapes = flag.String("shapes", "1x200,30x10", "the rooms of BenchmarkInterfaces, as a list of ROOMSxPARTICIPANTS")

// A shape is a number of rooms, and the participants of each.
type shape struct {
	rooms, size int
	prefix      string // of the rooms' names
}

// BenchmarkInterfaces compares the CPU time of a node with a LiveKit server's, for everything but media.
// Run it with -benchtime 3x. Large shapes need a high limit of open files.
func BenchmarkInterfaces(b *testing.B) {
	for name := range strings.SplitSeq(*shapes, ",") {
		var s shape
		_, err := fmt.Sscanf(name, "%dx%d", &s.rooms, &s.size)
		noError(b, err)
		b.Run(name, func(b *testing.B) {
			both := startContenders(b, "")
			for _, c := range both {
				c.join(b, s)
			}
			compareReads(b, both, s)
			compareUpdates(b, both, s)
		})
	}
	for _, size := range []int{2, 30} {
		b.Run(fmt.Sprint("data to ", size-1), func(b *testing.B) { compareData(b, size) })
	}
	b.Run("without webhooks", func(b *testing.B) {
		compareLifetimes(b, "", func(_ *testing.B, _ *contender, _ int, run func()) { run() })
	})
	b.Run("with webhooks", compareWebhooks)
	b.Run("chat to 99", compareChat)
}

func compareReads(b *testing.B, both [2]*contender, s shape) {
	compare(b, both, "GetParticipant", 500, func(b *testing.B, c *contender, i int) {
		i %= len(c.clients)
		_, err := c.api.GetParticipant(b.Context(), &livekit.RoomParticipantIdentity{Room: s.roomOf(i), Identity: identityOf(i)})
		noError(b, err)
	})
	compare(b, both, "ListParticipants", 200, func(b *testing.B, c *contender, i int) {
		list, err := c.api.ListParticipants(b.Context(), &livekit.ListParticipantsRequest{Room: s.roomOf(i)})
		if len(list.GetParticipants()) != s.size {
			b.Fatalf("%s lists %d participants: %v", c.name, len(list.GetParticipants()), err)
		}
	})
	compare(b, both, "ListRooms", 500, func(b *testing.B, c *contender, _ int) {
		list, err := c.api.ListRooms(b.Context(), &livekit.ListRoomsRequest{})
		if len(list.GetRooms()) != s.rooms {
			b.Fatalf("%s lists %d rooms: %v", c.name, len(list.GetRooms()), err)
		}
	})
}

func compareUpdates(b *testing.B, both [2]*contender, s shape) {
	n := max(10, 1000/s.size)
	compare(b, both, "SendData", n, func(b *testing.B, c *contender, i int) {
		c.deliver(b, s.size, func() error {
			_, err := c.api.SendData(b.Context(), &livekit.SendDataRequest{Room: s.roomOf(i), Data: make([]byte, 200), Kind: livekit.DataPacket_RELIABLE})
			return err
		})
	})
	compare(b, both, "UpdateParticipant", n, func(b *testing.B, c *contender, i int) {
		i %= len(c.clients)
		c.deliver(b, s.size, func() error {
			_, err := c.api.UpdateParticipant(b.Context(), &livekit.UpdateParticipantRequest{
				Room: s.roomOf(i), Identity: identityOf(i), Attributes: map[string]string{"status": rand.Text()},
			})
			return err
		})
	})
}

func compareData(b *testing.B, size int) {
	both := startContenders(b, "")
	send := func(b *testing.B, c *contender, from, bytes int) {
		c.deliver(b, size-1, func() error {
			return c.clients[from].LocalParticipant.PublishDataPacket(lksdk.UserData(make([]byte, bytes)), lksdk.WithDataPublishReliable(true))
		})
	}
	for _, c := range both {
		c.join(b, shape{rooms: 1, size: size})
		send(b, c, 0, 1) // a client connects for its first packet
		send(b, c, 1, 1)
	}
	for _, bytes := range []int{300, 8000} {
		compare(b, both, fmt.Sprint("packet of ", bytes), 30+200/size, func(b *testing.B, c *contender, _ int) { send(b, c, 0, bytes) })
	}
	compare(b, both, "RPC", 100, func(b *testing.B, c *contender, _ int) {
		_, err := c.clients[0].LocalParticipant.PerformRpc(lksdk.PerformRpcParams{DestinationIdentity: identityOf(1), Method: "echo", Payload: strings.Repeat("x", 1000)})
		noError(b, err)
	})
	compare(b, both, "stream of 128 KiB", 2, func(b *testing.B, c *contender, _ int) {
		content := make([]byte, 128<<10)
		c.deliver(b, len(content)*(size-1), func() error {
			w := c.clients[0].LocalParticipant.StreamBytes(lksdk.StreamBytesOptions{Topic: "file"})
			w.Write(content, new(w.Close))
			return nil
		})
	})
}

func compareWebhooks(b *testing.B) {
	var events atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { events.Add(1) }))
	b.Cleanup(receiver.Close)
	compareLifetimes(b, receiver.URL, func(b *testing.B, c *contender, n int, run func()) {
		want := events.Load() + int64(n)
		run()
		c.await(b, "the webhooks have arrived", func() bool { return events.Load() >= want })
	})
}

// compareLifetimes measures the start and the end of rooms and of participants. expect runs an operation that causes at
// least n webhooks.
func compareLifetimes(b *testing.B, webhook string, expect func(b *testing.B, c *contender, n int, run func())) {
	both := startContenders(b, webhook)
	compare(b, both, "CreateRoom and DeleteRoom", 40, func(b *testing.B, c *contender, _ int) {
		expect(b, c, 2, func() {
			room, err := c.api.CreateRoom(b.Context(), &livekit.CreateRoomRequest{Name: rand.Text()})
			noError(b, err)
			_, err = c.api.DeleteRoom(b.Context(), &livekit.DeleteRoomRequest{Room: room.GetName()})
			noError(b, err)
		})
	})
	compare(b, both, "meeting of 10", 2, func(b *testing.B, c *contender, _ int) {
		expect(b, c, 20, func() {
			c.join(b, shape{rooms: 1, size: 10, prefix: rand.Text()})
			c.leave()
		})
	})
}

// compareChat compares the chat of each dialect with data packets among as many clients of a LiveKit server.
func compareChat(b *testing.B) {
	const size = 100
	both := startContenders(b, "")
	both[1].join(b, shape{rooms: 1, size: size})
	for _, d := range driver.Clients() {
		if d.NoChat || d.Name == "livekit" {
			continue
		}
		members := make([]driver.Driver, size)
		o := driver.Options{Addr: both[0].addr, Path: "/" + d.Name, Media: synth.Config{Sparse: true, FewCodecs: true}}
		if i := slices.IndexFunc(d.Habits, func(h driver.Habit) bool { return h.WaitsToBeCalled }); i >= 0 {
			o.Habit = d.Habits[i].Name
		}
		for i := range members {
			o.Name = identityOf(i)
			members[i] = d.New(o)
			b.Cleanup(members[i].Close)
			noError(b, members[i].Join(b.Context(), d.Name, bridge.NoRole))
		}
		compare(b, both, d.Name, 15, func(b *testing.B, c *contender, i int) {
			text := strings.Repeat(rand.Text(), 3)
			if c == both[1] {
				c.deliver(b, size-1, func() error {
					return c.clients[0].LocalParticipant.PublishDataPacket(lksdk.UserData([]byte(text)), lksdk.WithDataPublishReliable(true))
				})
				return
			}
			noError(b, members[i%size].Say(b.Context(), "", text))
			for j, m := range members {
				if j != i%size {
					noError(b, m.Saw(b.Context(), driver.Sight{What: driver.Said, Text: text}))
				}
			}
		})
		for _, m := range members {
			noError(b, m.Leave(b.Context()))
		}
	}
}
