package bridge_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// One client does not use up the rooms of all: those that it has had made, and that
// nobody is in, count against its user and its address.
func TestUnusedRoomsCountAgainstTheirMaker(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{Unused: 3})
	n := 0
	makes := func(who bridge.Maker, want bridge.Code) {
		t.Helper()
		n++
		code(t, l.Create(ctx(t), bridge.Spec{ID: bridge.RoomID(fmt.Sprint(n)), Maker: who}), want)
	}
	at := func(a string) netip.Addr { return netip.MustParseAddr(a) }
	for range 3 {
		makes(bridge.Maker{Remote: at("192.0.2.1")}, 0)
		makes(bridge.Maker{User: "eve"}, 0)
		makes(bridge.Maker{}, 0) // of the operator
	}
	makes(bridge.Maker{Remote: at("192.0.2.1")}, bridge.TooMany)
	makes(bridge.Maker{User: "eve", Remote: at("192.0.2.9")}, bridge.TooMany)
	makes(bridge.Maker{User: "ann", Remote: at("192.0.2.2")}, 0)
	makes(bridge.Maker{}, 0)
	ann, err := l.Join(ctx(t), bridge.JoinRequest{Room: "1"})
	code(t, err, 0)
	makes(bridge.Maker{Remote: at("192.0.2.1")}, 0)
	code(t, ann.Leave(ctx(t), bridge.ByWish), 0)
	makes(bridge.Maker{Remote: at("192.0.2.1")}, bridge.TooMany)
	_, err = l.Join(ctx(t), bridge.JoinRequest{Room: "by a join", Create: &bridge.Spec{}, Remote: at("192.0.2.1")})
	code(t, err, bridge.TooMany)
}

// The refusal names how many a room takes.
func TestFullRoomSaysHowManyItTakes(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Max: 1})
	r.Enter("Ann", bridge.Speaker)
	_, err := r.Local.Join(ctx(t), bridge.JoinRequest{Room: r.ID})
	code(t, err, bridge.RoomFull)
	if !strings.Contains(bridge.MessageOf(err), "maximum is 1") {
		t.Errorf("told %q", bridge.MessageOf(err))
	}
}

// The end of a meeting is not the end of a room that is kept: its password, its chat and
// its bans hold for the next one.
func TestKeptRoomOutlivesItsMeetings(t *testing.T) {
	for name, end := range map[string]struct {
		do     func(mo *bridgetest.Member)
		reason bridge.Reason
	}{
		"limit":          {func(*bridgetest.Member) { after(time.Hour + time.Second) }, bridge.ByTimeLimit},
		"by a moderator": {func(mo *bridgetest.Member) { mo.Does(bridge.CloseRoom{}) }, bridge.ByEnd},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bridgetest.NewRoom(t, bridge.Spec{
					Keep: true, Limit: time.Hour, KeepChat: 5, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"},
				})
				for range 2 {
					program, mo := r.Service(), r.Enter("Mo", bridge.Moderator)
					mo.Says("hello")
					mo.Shares(bridge.Camera)
					mo.Does(bridge.Lock{On: true}, bridge.PutDoc{Key: "poll", Value: []byte("x")})
					end.do(mo)
					equal(t, "reason", bridgetest.ExpectEvent[bridge.Ended](mo, nil).Reason, end.reason)
					code(t, mo.Lost(), bridge.Closed)
					equal(t, "told the program", bridgetest.ExpectEvent[bridge.Left](program, nil).P.ID, id(mo))
					program.Leaves()
				}
				code(t, r.Create(ctx(t), bridge.Spec{ID: r.ID}), bridge.Exists)
				eve := r.Join(bridge.JoinRequest{Name: "Eve"})
				equal(t, "role", eve.At.Self.Role, bridge.Speaker)
				equal(t, "chat", len(eve.At.Chat), 2)
				equal(t, "documents, streams", len(eve.At.Docs)+len(eve.At.Publications), 0)
				equal(t, "time left", time.Until(eve.At.Room.Ends).Round(time.Second), time.Hour)
				boss := r.Service()
				boss.Does(bridge.CloseRoom{})
				synctest.Wait()
				equal(t, "outlives its operator's word", exists(r), false)
			})
		})
	}
}

// stuck is a history whose database does not answer while it is held.
type stuck struct {
	past
	mu   sync.Mutex
	held chan struct{}
}

func (s *stuck) Append(ctx context.Context, room bridge.RoomID, said bridge.Said, most int) error {
	s.mu.Lock()
	held := s.held
	s.mu.Unlock()
	select {
	case <-held:
		return s.past.Append(ctx, room, said, most)
	case <-ctx.Done():
		return bridge.Errorf(bridge.Unavailable, "the database does not answer")
	}
}

// A database that hangs holds up nobody who talks, and what was said meanwhile is kept,
// in its order, when it is back.
func TestHangingDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &stuck{past: past{kept: map[bridge.RoomID][]bridge.Said{}}, held: make(chan struct{})}
		l := newLocal(t, bridge.LocalConfig{History: h})
		code(t, l.Create(ctx(t), bridge.Spec{ID: "r", Keep: true, KeepChat: 100}), 0)
		ann, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Name: "Ann"})
		code(t, err, 0)
		begin, want := time.Now(), ""
		for i := range 20 {
			code(t, ann.Do(ctx(t), bridge.Say{ID: bridge.NewMessageID(), Text: fmt.Sprint(i)}), 0)
			want += fmt.Sprint(i)
		}
		if d := time.Since(begin); d > time.Second {
			t.Errorf("20 lines took %v", d)
		}
		after(time.Minute)
		close(h.held)
		after(time.Minute)
		got := ""
		for _, s := range h.kept["r"] {
			got += s.Text
		}
		equal(t, "kept", got, want)
		equal(t, "unkept", l.Stats().Unkept, 0)
		begin = time.Now()
		code(t, ann.Do(ctx(t), bridge.Say{ID: bridge.NewMessageID(), Text: "x"}), 0)
		equal(t, "kept at once", len(h.kept["r"]), 21)
		equal(t, "time", time.Since(begin), 0)
	})
}
