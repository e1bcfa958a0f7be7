package bridge_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/e2e/testkit"
)

func newLocal(t *testing.T, cfg bridge.LocalConfig) *bridge.Local {
	t.Helper()
	l := bridge.NewLocal(cfg)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		defer cancel()
		if err := l.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return l
}

// A caller whose context ends while the room is busy gets no result, even if the room responds later. The race
// detector checks that they share no memory.
func TestCancelWhileRoomIsBusy(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{})
	if err := l.Create(ctx(t), bridge.Spec{ID: "r"}); err != nil {
		t.Fatal(err)
	}
	for what, ask := range map[string]func(context.Context) error{
		"join": func(c context.Context) error {
			_, err := l.Join(c, bridge.JoinRequest{Room: "r", Name: "x"})
			return err
		},
		"lookup": func(c context.Context) error {
			_, err := l.Lookup(c, "r")
			return err
		},
	} {
		short, cancel := context.WithTimeout(ctx(t), time.Millisecond)
		context.AfterFunc(short, l.Stall(ctx(t), "r")) // the room continues at the same moment
		if err := ask(short); err != nil && bridge.CodeOf(err) != bridge.Unavailable {
			t.Errorf("%s: %v", what, err)
		}
		cancel()
	}
}

func TestCreate(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{Rooms: 2, Defaults: bridge.Spec{
		Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}, Attrs: map[string]string{"a": "b"},
		Settings: bridge.Settings{Max: 7, Title: "usual", NoHands: true},
	}})
	for name, s := range map[string]bridge.Spec{
		"no id":           {},
		"a bad id":        {ID: "a\nb"},
		"a bad role":      {ID: "x", Settings: bridge.Settings{Default: 9}},
		"a bad maximum":   {ID: "x", Settings: bridge.Settings{Max: -1}},
		"a bad bitrate":   {ID: "x", Settings: bridge.Settings{MaxBitrate: -1}},
		"a bad limit":     {ID: "x", Settings: bridge.Settings{Limit: -1}},
		"too much chat":   {ID: "x", Settings: bridge.Settings{KeepChat: bridge.MaxKeepChat + 1}},
		"an end passed":   {ID: "x", Ends: time.Unix(1, 0)},
		"a bad secret":    {ID: "x", Secrets: map[bridge.Role]bridge.Secret{9: "x"}},
		"a long title":    {ID: "x", Settings: bridge.Settings{Title: strings.Repeat("x", bridge.MaxTitle+1)}},
		"many attributes": {ID: "x", Attrs: map[string]string{"x": strings.Repeat("x", bridge.MaxAttrs)}},
	} {
		if err := l.Create(ctx(t), s); bridge.CodeOf(err) != bridge.BadRequest {
			t.Errorf("%s: %v", name, err)
		}
	}
	expectCode(t, l.Create(ctx(t), bridge.Spec{ID: " a "}), 0)
	expectCode(t, l.Create(ctx(t), bridge.Spec{ID: "a"}), bridge.Exists)
	i, err := l.Lookup(ctx(t), "a")
	expectCode(t, err, 0)
	if i.Max != 7 || i.Title != "usual" || !i.Secured[bridge.Moderator] || !i.NoHands || i.NoChat || i.Attrs["a"] != "b" {
		t.Errorf("the room is %+v", i)
	}
	expectCode(t, l.Create(ctx(t), bridge.Spec{ID: "b", Settings: bridge.Settings{Unlisted: true}}), 0)
	expectCode(t, l.Create(ctx(t), bridge.Spec{ID: "c"}), bridge.Unavailable)
	list, err := l.List(ctx(t))
	expectCode(t, err, 0)
	if len(list) != 1 || list[0].ID != "a" {
		t.Errorf("listed %+v", list)
	}
	_, err = l.Lookup(ctx(t), "c")
	expectCode(t, err, bridge.NotFound)
	equal(t, "rooms", l.Stats().Rooms, 2)
}

func TestJoinCreates(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{})
	join := func(req bridge.JoinRequest) (*bridge.Session, error) { return l.Join(ctx(t), req) }
	_, err := join(bridge.JoinRequest{Room: "a"})
	expectCode(t, err, bridge.NotFound)
	_, err = join(bridge.JoinRequest{Room: "a", Create: &bridge.Spec{Settings: bridge.Settings{Max: -1}}})
	expectCode(t, err, bridge.BadRequest)
	s, err := join(bridge.JoinRequest{Room: "a", Create: &bridge.Spec{ID: "ignored", Settings: bridge.Settings{Title: "A"}}})
	expectCode(t, err, 0)
	equal(t, "title", s.At.Room.Title, "A")
	equal(t, "id", s.At.Room.ID, "a")
	s, err = join(bridge.JoinRequest{Room: "a", Create: &bridge.Spec{Settings: bridge.Settings{Title: "B"}}})
	expectCode(t, err, 0)
	equal(t, "title", s.At.Room.Title, "A")
	equal(t, "others", len(s.At.Participants), 1)
}

func TestInvalidJoinRequests(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{})
	for name, req := range map[string]bridge.JoinRequest{
		"no room":           {},
		"a blank":           {Room: "a "},
		"a bad role":        {Room: "a", Grant: bridge.Grant{Role: 9}},
		"a bad kind":        {Room: "a", Kind: 99},
		"a long secret":     {Room: "a", Secret: bridge.Secret(strings.Repeat("x", 2000))},
		"a long name":       {Room: "a", Name: strings.Repeat("x", bridge.MaxName+1)},
		"too many attrs":    {Room: "a", Attrs: map[string]string{"x": strings.Repeat("x", bridge.MaxAttrs)}},
		"attrs not in UTF8": {Room: "a", Attrs: map[string]string{"x": "\xff"}},
	} {
		req.Create = &bridge.Spec{}
		if _, err := l.Join(ctx(t), req); bridge.CodeOf(err) != bridge.BadRequest {
			t.Errorf("%s: %v", name, err)
		}
	}
	equal(t, "rooms", l.Stats().Rooms, 0)
}

// The precedence of join errors is NotFound, Banned, WrongSecret or Unauthenticated, RoomLocked, RoomFull.
func TestOrderOfRefusals(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{Max: 2}, Secrets: map[bridge.Role]bridge.Secret{
		bridge.Moderator: "m", bridge.Speaker: "s", bridge.Listener: "l",
	}})
	mo := r.Enter("Mo", bridge.Moderator)
	eve := r.Join(bridge.JoinRequest{User: "eve", Secret: "s"})
	join := func(user bridge.UserID, secret bridge.Secret, want bridge.Code) {
		t.Helper()
		s, err := r.Local.Join(ctx(t), bridge.JoinRequest{Room: r.ID, User: user, Secret: secret})
		expectCode(t, err, want)
		if err == nil {
			expectCode(t, s.Leave(ctx(t), bridge.ByWish), 0)
		}
	}
	join("", "s", bridge.RoomFull)
	mo.Does(bridge.Lock{On: true})
	join("", "s", bridge.RoomLocked)
	join("", "m", bridge.RoomFull)
	join("", "", bridge.Unauthenticated)
	join("", "x", bridge.WrongSecret)
	mo.Does(bridge.Kick{Target: id(eve), Ban: true})
	join("eve", "x", bridge.Banned)
	join("", "m", 0)
	join("", "s", bridge.RoomLocked)
	join("", "x", bridge.WrongSecret)
	r.Service().Does(bridge.SetSecrets{})
	join("", "x", bridge.RoomLocked)
	mo.Does(bridge.Lock{})
	join("", "x", 0)
}

func TestHiddenParticipants(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{Max: 4}, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m", bridge.Speaker: "s", bridge.Listener: "l"}})
	c.mo.Does(bridge.Lock{On: true})
	c.drainAll()
	program := c.Service() // bypasses the secrets, the lock and the maximum
	equal(t, "others", len(program.At.Participants), 4)
	equal(t, "ann", eventTypes(c.ann), "")
	info, _ := c.Lookup(ctx(t), c.ID)
	equal(t, "members", info.Members, 4)
	program.Does(bridge.Lock{}, bridge.Rename{Name: "x"}, bridge.Typing{}, bridge.Seen{}, bridge.ReportTalking{On: true}, bridge.ReportQuality{Score: 1})
	e := bridgetest.ExpectEvent[bridge.RoomChanged](c.ann, nil)
	equal(t, "hidden ones are not named", e.By.IsZero(), true)
	equal(t, "ann", eventTypes(c.ann), "")
	equal(t, "program", eventTypes(program), "RoomChanged Changed")
	c.ann.View.Hidden = func(who bridge.ParticipantID) bool { return who == id(program) }
	program.Says("hello")
	equal(t, "ann", eventTypes(c.ann), "Said")
	program.Leaves()
	equal(t, "ann", eventTypes(c.ann), "")
	_, err := c.Local.Join(ctx(t), bridge.JoinRequest{Room: c.ID, Kind: bridge.Service})
	expectCode(t, err, bridge.Unauthenticated)
}

func TestReplace(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	c.ann.Does(bridge.RaiseHand{Up: true}, bridge.ReportTalking{On: true})
	c.drainAll()
	again := c.Join(bridge.JoinRequest{ID: id(c.ann), Name: "Ann", Dialect: "test", Shows: bridgetest.AllFeatures, Grant: bridge.Grant{Role: bridge.Speaker}})
	equal(t, "id", id(again), id(c.ann))
	equal(t, "old", eventTypes(c.ann), "Relocated")
	expectCode(t, c.ann.Lost(), bridge.Closed)
	expectCode(t, c.ann.Try(bridge.Rename{Name: "x"}), bridge.Closed)
	c.ann.Leaves() // does not affect the new session
	equal(t, "bob", eventTypes(c.bob), "Unpublished Talking Changed")
	equal(t, "members", len(again.At.Participants), 3)
	again.Says("here again")
	info, _ := c.Lookup(ctx(t), c.ID)
	equal(t, "members", info.Members, 4)
	c.mo.Does(bridge.Lock{On: true}, bridge.SetMax{Max: 1})
	c.drainAll()
	third := c.Join(bridge.JoinRequest{ID: id(c.ann), Name: "Ann", Dialect: "test", Shows: bridgetest.AllFeatures, Grant: bridge.Grant{Role: bridge.Speaker}})
	equal(t, "bob", eventTypes(c.bob), "")
	c.mo.Does(bridge.SetWaitingRoom{On: true}, bridge.Lock{}, bridge.SetMax{})
	c.drainAll()
	fourth := c.Join(bridge.JoinRequest{ID: id(c.ann), Grant: bridge.Grant{ID: "another", Role: bridge.Speaker}})
	equal(t, "waits", fourth.At.Waiting, true)
	equal(t, "third", strings.HasSuffix(eventTypes(third), "Relocated"), true)
	equal(t, "bob", eventTypes(c.bob), "Left")
	equal(t, "mo", eventTypes(c.mo), "Left Knocked")
}

// With JoinRequest.New, the first client gets an id and later ones cannot replace it.
func TestJoinNewDoesNotReplace(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	c.drainAll()
	again := bridge.JoinRequest{Room: c.ID, ID: id(c.ann), New: true, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Speaker}}
	_, err := c.Local.Join(ctx(t), again)
	expectCode(t, err, bridge.Exists)
	equal(t, "ann", eventTypes(c.ann), "")
	c.ann.Leaves()
	x := c.Join(again)
	equal(t, "id", id(x), id(c.ann))
	_, err = c.Local.Join(ctx(t), again)
	expectCode(t, err, bridge.Exists)
	x.Leaves()
	c.Join(again).Leaves()
}

// A forced mute persists when a participant rejoins with the same id.
func TestReplacedMemberStaysForceMuted(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	c.mo.Does(bridge.Mute{Targets: []bridge.ParticipantID{id(c.ann)}, Force: true})
	again := c.Join(bridge.JoinRequest{ID: id(c.ann), Name: "Ann", Grant: bridge.Grant{Role: bridge.Speaker}})
	again.Shares(bridge.Camera)
	equal(t, "audio", bridgetest.ExpectEvent[bridge.Published](again, nil).Pub.Audio, bridge.ForceMuted)
}

// Secrets that change while one is being checked are checked again.
func TestSecretsChangeWhileOneIsChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var checks atomic.Int32
		var l *bridge.Local
		var mo *bridge.Session
		l = newLocal(t, bridge.LocalConfig{Check: func(stored, given bridge.Secret) bool {
			if checks.Add(1) == 1 {
				err := mo.Do(t.Context(), bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "new"}})
				expectCode(t, err, 0)
			}
			return string(stored) == string(given)
		}})
		mo, err := l.Join(ctx(t), bridge.JoinRequest{
			Room: "r", Kind: bridge.Service,
			Create: &bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "old"}},
			Grant:  bridge.Grant{Role: bridge.Moderator},
		})
		expectCode(t, err, 0)
		_, err = l.Join(ctx(t), bridge.JoinRequest{Room: "r", Secret: "old"})
		expectCode(t, err, bridge.WrongSecret)
		equal(t, "checks", checks.Load(), 2)
	})
}

// A join that races with the end of a room gets the next room of that name or NotFound, never another error.
func TestJoinMeetsAnEndingRoom(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{Mailbox: 1})
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 50 {
				s, err := l.Join(context.Background(), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
				if err != nil {
					t.Errorf("join: %v", err)
					return
				}
				if err := s.Do(context.Background(), bridge.CloseRoom{}); err != nil && bridge.CodeOf(err) != bridge.Closed {
					t.Errorf("close: %v", err)
				}
				_, err = l.Join(context.Background(), bridge.JoinRequest{Room: "r"})
				if err != nil && bridge.CodeOf(err) != bridge.NotFound {
					t.Errorf("join without Create: %v", err)
				}
			}
		})
	}
	all.Wait()
}

func TestCloseEndsEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		media := &bridgetest.Media{}
		l := bridge.NewLocal(bridge.LocalConfig{Media: media})
		join := func() *bridge.Session {
			s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
			expectCode(t, err, 0)
			return s
		}
		a, b := join(), join()
		_, err := a.Connect(ctx(t), bridge.PeerOptions{})
		expectCode(t, err, 0)
		token := b.Detach(ctx(t), time.Hour)
		_, _ = a.Drain(ctx(t))
		expectCode(t, l.Close(ctx(t)), 0)
		events, err := a.Drain(ctx(t))
		expectCode(t, err, bridge.Closed)
		if len(events) != 1 || events[0] != (bridge.Ended{Reason: bridge.ByShutdown}) {
			t.Errorf("events = %+v, want one Ended with ByShutdown", events)
		}
		equal(t, "peer is closed", media.Peers()[0].Closed(), true)
		_, err = l.Resume(ctx(t), token)
		expectCode(t, err, bridge.NotFound)
		expectCode(t, l.Create(ctx(t), bridge.Spec{ID: "x"}), bridge.Unavailable)
		_, err = l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
		expectCode(t, err, bridge.Unavailable)
		_, err = l.JoinAt(ctx(t), remoteAdmitter{}, bridge.JoinRequest{Room: "r"})
		expectCode(t, err, bridge.Unavailable)
		expectCode(t, l.Close(ctx(t)), 0)
		equal(t, "holds", l.Holds(), 0)
		s := l.Stats()
		equal(t, "left", s.Rooms+s.Participants+s.Sessions+s.Detached+s.Peers, 0)
	})
}

// remoteAdmitter is an Admitter whose rooms are not in this process.
type remoteAdmitter struct{}

func (remoteAdmitter) AddMember(context.Context, bridge.JoinRequest, *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
	return remoteLink{}, bridge.Snapshot{Self: bridge.Participant{ID: bridge.NewParticipantID()}}, nil
}

// remoteLink is a Link that cannot be resumed.
type remoteLink struct{}

func (remoteLink) Do(context.Context, bridge.Command) error        { return nil }
func (remoteLink) Leave(context.Context, bridge.Reason) error      { return nil }
func (remoteLink) Away(context.Context, bool, time.Duration) error { return nil }

func TestCloseHonorsContext(t *testing.T) {
	block := make(chan struct{})
	l := bridge.NewLocal(bridge.LocalConfig{Media: stuckMedia{&bridgetest.Media{}, block}})
	s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
	expectCode(t, err, 0)
	expectCode(t, s.Do(ctx(t), camera(bridge.NewPublicationID(), bridge.Muted, bridge.Live)), 0)
	s.Detach(ctx(t), time.Minute)
	block <- struct{}{} // the detached session's goroutine now blocks in Media.Gate
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	err = l.Close(ended)
	expectCode(t, err, bridge.Unavailable)
	equal(t, "wraps the cause", errors.Is(err, context.Canceled), true)
	close(block)
	expectCode(t, l.Close(context.Background()), 0)
}

// stuckMedia is a Media whose Gate receives one signal from block and then blocks until it is closed.
type stuckMedia struct {
	*bridgetest.Media
	block chan struct{}
}

func (m stuckMedia) Gate(bridge.PublicationID, bridge.Track, bool) {
	<-m.block
	<-m.block
}

func TestInterrupted(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	err := c.ann.Do(ended, bridge.Rename{Name: "x"})
	expectCode(t, err, bridge.Unavailable)
	equal(t, "wraps the cause", errors.Is(err, context.Canceled), true)
	_, err = c.List(ended)
	expectCode(t, err, bridge.Unavailable)
	_, err = c.Local.Join(ended, bridge.JoinRequest{Room: c.ID})
	expectCode(t, err, bridge.Unavailable)
	// Leave works despite the cancelled context.
	expectCode(t, c.ann.Leave(ended, bridge.ByLoss), 0)
	equal(t, "bob", eventTypes(c.bob), "Unpublished Left")
}

func TestSlowReaderIsRemoved(t *testing.T) { synctest.Test(t, slowReaders) }

func slowReaders(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{Outbox: 8})
	join := func(name string) *bridge.Session {
		s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}, Name: name})
		expectCode(t, err, 0)
		return s
	}
	slow, slower, quick := join("slow"), join("slower"), join("quick")
	for i := range 20 {
		if i == 10 {
			after(bridge.LagTimeout)
		}
		expectCode(t, quick.Do(ctx(t), bridge.Say{ID: bridge.NewMessageID(), Text: fmt.Sprint(i)}), 0)
		if _, err := quick.Drain(ctx(t)); err != nil {
			t.Fatalf("the fast reader was dropped: %v", err)
		}
	}
	for i, s := range []*bridge.Session{slow, slower} {
		events, err := s.Drain(ctx(t))
		expectCode(t, err, bridge.Lagged)
		equal(t, "last events", len(events), 12-i)
		expectCode(t, s.Do(ctx(t), bridge.Rename{Name: "x"}), bridge.Closed)
		expectCode(t, s.Leave(ctx(t), bridge.ByLoss), 0)
	}
	info, err := l.Lookup(ctx(t), "r")
	expectCode(t, err, 0)
	equal(t, "members", info.Members, 1)
	equal(t, "lagged", l.Stats().Lagged, 2)
}
