package livekit_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

const payloadSize = 15_000

// stream sends count packets as the engine would, each as soon as the session accepts it. It returns a counter of
// the packets read so far.
func (p *testClient) stream(count int, packet func(i int) *livekit.DataPacket) *atomic.Int64 {
	peer, read := p.peer(), new(atomic.Int64)
	done := p.w.T.Context().Done()
	go func() {
		for i := range count {
			raw, err := proto.Marshal(packet(i))
			if err != nil {
				p.w.T.Error(err)
			}
			if peer.Config.AwaitIntake != nil {
				peer.Config.AwaitIntake(done)
			}
			peer.Fire(bridge.PeerMessage{Label: "_reliable", Data: raw})
			read.Add(1)
		}
	}()
	settle()
	return read
}

func numbered(i int) *livekit.DataPacket {
	return user(fmt.Sprintf("%05d", i) + strings.Repeat("x", payloadSize-5))
}

// wantNumbered checks that the client got exactly the first count numbered packets, in order.
func (p *testClient) wantNumbered(count int) {
	p.w.T.Helper()
	n := 0
	for _, packet := range p.packets() {
		if payload := packet.GetUser().GetPayload(); len(payload) == payloadSize {
			if string(payload[:5]) != fmt.Sprintf("%05d", n) {
				p.w.T.Fatalf("%s: packet %d has number %s", p.name, n, payload[:5])
			}
			n++
		}
	}
	if n != count {
		p.w.T.Errorf("%s got %d packets, want %d", p.name, n, count)
	}
}

// readAt lets the client read the given number of bytes per second, for a number of seconds.
func (p *testClient) readAt(bytes, seconds int) {
	peer := p.peer()
	for range 10 * seconds {
		peer.Grant(bytes / 10)
		settle()
	}
}

func (p *testClient) lastError() string {
	r := lastReceived(p, (*livekit.SignalResponse).GetRequestResponse)
	return r.GetReason().String() + " " + r.GetMessage()
}

func TestSlowReceiverPausesSender(t *testing.T) {
	inBubble(t, func(w *world) {
		const count = 1400 // 21 MB, more than limits.data_buffer
		ann, ben, carl := w.join("ann"), w.join("ben"), w.join("carl")
		ben.peer().Grant(0)
		read := ann.stream(count, numbered)
		if n := read.Load() * payloadSize; n > 3<<20 {
			t.Errorf("%d bytes were read from the sender although the receiver is congested", n)
		}
		carl.sendPacket("_reliable", header("1", "hello", false))
		if got := ann.chatLines(); !slices.Equal(got, []string{"carl: hello"}) {
			t.Errorf("chat was blocked by the data transfer: got %q", got)
		}
		ben.readAt(500_000, 50)
		ben.wantNumbered(count)
		carl.wantNumbered(count)
		if got := ann.leaveStatus() + ben.leaveStatus(); got != "" {
			t.Errorf("disconnected: %s", got)
		}
	})
}

func TestChatBurstToSlowReceiver(t *testing.T) {
	inBubble(t, func(w *world) {
		const count = 400 // 24 MB
		ann, ben := w.join("ann"), w.join("ben")
		ben.peer().Grant(0)
		ann.stream(count, func(i int) *livekit.DataPacket { return header(fmt.Sprint(i), strings.Repeat("x", 60_000), false) })
		ben.readAt(2_000_000, 20)
		if got := len(ben.chatLines()); got != count {
			t.Errorf("got %d messages, want %d", got, count)
		}
	})
}

func TestStalledReceiverIsDisconnected(t *testing.T) {
	for name, rate := range map[string]int{"stopped": 0, "trickling": 5000} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				ann, ben, carl := w.join("ann"), w.join("ben"), w.join("carl")
				ben.peer().Grant(0)
				ann.stream(400, numbered)
				ben.readAt(rate, 9)
				if got := ben.leaveStatus(); got != "" {
					t.Fatalf("disconnected before limits.data_stall: %s", got)
				}
				time.Sleep(2 * time.Second) // virtual time
				synctest.Wait()
				if ben.leaveStatus() != "CONNECTION_TIMEOUT RECONNECT" || !strings.Contains(ben.lastError(), "limits.data_stall") {
					t.Errorf("leave = %q, error = %q", ben.leaveStatus(), ben.lastError())
				}
				if n := w.Env.Counts.DataStalled.Load(); n != 1 {
					t.Errorf("DataStalled = %d, want 1", n)
				}
				carl.wantNumbered(400)
			})
		})
	}
}

// Senders of other dialects are not paused, so the buffer limit applies.
func TestReceiverOverflowIsDisconnected(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ben := w.guest("Mo"), w.join("ben")
		ben.peer().Grant(0)
		for range 70 {
			mo.do(bridge.Say{ID: bridge.NewMessageID(), Text: strings.Repeat("x", 250_000)})
			mo.Events()
		}
		if ben.leaveStatus() == "" || !strings.Contains(ben.lastError(), "limits.data_buffer") {
			t.Errorf("leave = %q, error = %q", ben.leaveStatus(), ben.lastError())
		}
	})
}

func TestDataSurvivesResume(t *testing.T) {
	for _, who := range []string{"ann", "ben"} {
		t.Run(who, func(t *testing.T) {
			inBubble(t, func(w *world) {
				const count = 1400
				people := map[string]*testClient{"ann": w.join("ann"), "ben": w.join("ben")}
				ann, ben, carl := people["ann"], people["ben"], w.join("carl")
				people[who].ws.Close()
				settle()
				carl.sendPacket("_reliable", header("1", "hello", false))
				ann.stream(count, numbered)
				w.connect(who, "/rtc?reconnect=1", token(t, who))
				time.Sleep(time.Second) // virtual time
				settle()
				ben.wantNumbered(count)
				if got := people[who].chatLines(); !slices.Equal(got, []string{"carl: hello"}) {
					t.Errorf("chat after resuming: %q", got)
				}
			})
		})
	}
}

func TestRefusedChatIsReported(t *testing.T) {
	long := header("1", "", false)
	long.GetStreamHeader().TotalLength = proto.Uint64(300 << 10)
	chunks := append(slices.Repeat([]*livekit.DataPacket{chunk("1", strings.Repeat("x", 15<<10))}, 20), trailer("1"))
	attributes := header("1", "", false)
	attributes.GetStreamHeader().Attributes = map[string]string{"a": strings.Repeat("\x01", 60_000)} // 360 kB as JSON
	var abandoned, unfinished []*livekit.DataPacket
	for i := range 1025 {
		abandoned = append(abandoned, header(fmt.Sprint(i), "", false))
	}
	for i := range 34 {
		unfinished = append(unfinished, header(fmt.Sprint(i), "", false), chunk(fmt.Sprint(i), strings.Repeat("x", 250_000)))
	}
	for name, c := range map[string]struct {
		packets []*livekit.DataPacket
		want    string
	}{
		"announced length": {append([]*livekit.DataPacket{long}, chunks...), "longer than 262144"},
		"actual length":    {append([]*livekit.DataPacket{header("1", "", false)}, chunks...), "longer than 262144"},
		"inflated length":  {[]*livekit.DataPacket{header("1", strings.Repeat("x", 300<<10), true)}, "longer than 262144"},
		"attributes":       {[]*livekit.DataPacket{attributes}, "longer than 262144"},
		"invalid UTF-8":    {[]*livekit.DataPacket{header("1", "\xff", false)}, "UTF-8"},
		"no recipient":     {[]*livekit.DataPacket{header("1", "hi", false, "nobody")}, "not in the room"},
		"too many streams": {abandoned, "more than 1024"},
		"unfinished bytes": {unfinished, "limits.data_buffer"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo, ann := w.guest("Mo"), w.join("ann")
				for _, p := range c.packets {
					ann.sendPacket("_reliable", p)
				}
				if got := ann.chatLines(); len(got) != 1 || !strings.HasPrefix(got[0], "~server alone: ") || !strings.Contains(got[0], c.want) {
					t.Errorf("notices = %q, want one with %q", got, c.want)
				}
				if !strings.Contains(ann.lastError(), c.want) {
					t.Errorf("error = %q, want %q", ann.lastError(), c.want)
				}
				if e, got := last[bridge.Said](mo); got {
					t.Errorf("the receiver got %.100q", e.Text)
				}
			})
		})
	}
}

func TestRefusedPacketIsReported(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, silent := w.join("ann"), w.join("silent", func(g *auth.VideoGrant) { g.SetCanPublishData(false) })
		silent.sendPacket("_reliable", user("never"))
		if got := silent.lastError(); !strings.HasPrefix(got, "NOT_ALLOWED data packet not delivered") {
			t.Errorf("without permission: %q", got)
		}
		ann.sendPacket("_reliable", user(strings.Repeat("x", 300<<10)))
		if got := ann.lastError(); !strings.HasPrefix(got, "LIMIT_EXCEEDED data packet not delivered") {
			t.Errorf("too large: %q", got)
		}
	})
}

// unreachableHost fails messages as a cluster does when the room's owner does not respond.
type unreachableHost struct{ bridge.Host }

func (h unreachableHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	s, err := h.Host.Join(ctx, req)
	if err == nil {
		s.Link = unreachableLink{s.Link}
	}
	return s, err
}

type unreachableLink struct{ bridge.Link }

func (l unreachableLink) Do(ctx context.Context, c bridge.Command) error {
	switch c.(type) {
	case bridge.Say, bridge.Send:
		return bridge.Errorf(bridge.Unavailable, "the cluster did not answer in time")
	}
	return l.Link.Do(ctx, c)
}

func TestUnreachableOwnerIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects = true
		w.Env.Dev, w.Env.Host, w.Env.Config = true, unreachableHost{w.Env.Host}, dialecttest.Section[dialect.Config]()
		w.Open(dialect.New())
		defer func() {
			if err := w.Close(); err != nil {
				t.Error(err)
			}
		}()
		ann := w.join("ann")
		ann.sendPacket("_reliable", header("1", "hello", false))
		if got := ann.chatLines(); len(got) != 1 || !strings.Contains(got[0], "did not answer") || ann.leaveStatus() != "" {
			t.Errorf("chat: notices = %q, leave = %q", got, ann.leaveStatus())
		}
		ann.sendPacket("_reliable", user("data"))
		if !strings.Contains(ann.lastError(), "data packet not delivered") || ann.leaveStatus() != "STATE_MISMATCH RECONNECT" {
			t.Errorf("packet: error = %q, leave = %q", ann.lastError(), ann.leaveStatus())
		}
	})
}

func TestChatGapIsReported(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		if err := w.Rooms.LoseChat(w.T.Context()); err != nil {
			w.T.Fatal(err)
		}
		settle()
		if got := ann.chatLines(); len(got) != 1 || !strings.HasPrefix(got[0], "~server alone: Some chat messages are missing") {
			t.Errorf("notices = %q", got)
		}
	})
}
