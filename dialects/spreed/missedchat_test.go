package spreed_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects/spreed"
	"dragoman/dialects/spreed/client"
)

// crashableCheckpoints can lose the writes of a node that stops.
type crashableCheckpoints struct {
	bridge.Checkpoints
	crashed atomic.Bool
}

func (c *crashableCheckpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	if c.crashed.Load() {
		return 0, bridge.Errorf(bridge.Unavailable, "the node has crashed")
	}
	return c.Checkpoints.Replace(ctx, room, rec, expires)
}

// chatSite has a room that stores its chat, with the guest Amy and one page.
type chatSite struct {
	site
	db          *store.DB
	checkpoints *crashableCheckpoints
	page        *client.Client
}

func onChatSite(t *testing.T, test func(s *chatSite)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "the key of this test's store"})
		s := &chatSite{site: site{t: t, sockets: map[string]net.Conn{}}, db: db}
		s.must(err)
		defer db.Close()
		s.startNode()
		defer func() { s.w.Close() }()
		s.page = s.addPage("Cleo")
		time.Sleep(5 * time.Second) // virtual time: the checkpoint is written
		test(s)
	})
}

func (s *chatSite) startNode() {
	s.checkpoints = &crashableCheckpoints{Checkpoints: s.db.Checkpoints()}
	s.rooms = bridge.LocalConfig{History: s.db.History(), Checkpoints: s.checkpoints}
	s.start(func(*spreed.Config) {})
	s.must(s.w.Rooms.Create(s.t.Context(), bridge.Spec{ID: "team", Keep: true, Settings: bridge.Settings{Default: bridge.Speaker, KeepChat: 10}}))
	s.addGuest("Amy")
}

// sayUnconfirmed sends a line whose confirmation by the page is lost.
func (s *chatSite) sayUnconfirmed(text string) {
	s.muted.Store(true)
	s.must(s.w.Guests["Amy"].Do(s.t.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: text}))
}

// countAfterReturn reconnects the page, and counts its new lines with a text.
func (s *chatSite) countAfterReturn(text string) (n int) {
	before, _ := s.page.Log(s.t.Context())
	s.sockets["Cleo"].Close()
	s.muted.Store(false)
	s.reconnect(s.page)
	time.Sleep(5 * time.Second) // virtual time: the page confirms them
	after, _ := s.page.Log(s.t.Context())
	for _, e := range after[len(before):] {
		n += strings.Count(e.Text, text)
	}
	return n
}

func TestLineHeldOverAMoveArrivesOnce(t *testing.T) {
	onChatSite(t, func(s *chatSite) {
		s.sayUnconfirmed("agenda")
		s.moderate("team", bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{s.idOf(s.page)}}}})
		inGroup := s.countAfterReturn("agenda")
		s.muted.Store(true)
		s.moderate("team", bridge.CloseBreakouts{})
		if inMain := s.countAfterReturn("agenda"); inGroup != 1 || inMain != 0 {
			s.t.Errorf("the line arrived %d times in the breakout room, and %d times after it; want 1 and 0", inGroup, inMain)
		}
	})
}

func TestCrashReportsUnconfirmedStoredLines(t *testing.T) {
	for i := range 4 {
		lines, isInCheckpoint := i%2, i >= 2
		onChatSite(t, func(s *chatSite) {
			if isInCheckpoint {
				s.moderate("team", bridge.SetWaitingRoom{On: true})
			}
			for range lines {
				s.sayUnconfirmed("agenda")
			}
			time.Sleep(100 * time.Millisecond) // virtual time: the line is stored
			s.checkpoints.crashed.Store(true)
			s.must(s.sockets["Cleo"].Close())
			s.w.Close()
			s.startNode()
			for _, want := range []int{lines, 0} {
				if got := s.countAfterReturn("may be missing"); got != want {
					s.t.Errorf("%d lines, in the checkpoint: %t: got %d notices, want %d", lines, isInCheckpoint, got, want)
				}
			}
		})
	}
}
