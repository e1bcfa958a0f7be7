package store_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// laggingSite is a store with an asynchronous standby, in virtual time.
type laggingSite struct {
	*testing.T
	db        *store.DB
	url       string
	promote   func()
	failovers atomic.Uint64
}

func inLaggingSite(t *testing.T, test func(s *laggingSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		url := storetest.URL(t)
		test(&laggingSite{T: t, db: open(t, url), url: url})
	})
}

func (s *laggingSite) pass(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

func (s *laggingSite) stopReplication() {
	s.pass(time.Second)
	s.promote = storetest.Standby(s.T, s.url)
	s.pass(time.Second)
}

// failOver returns shortly before the nodes' next check.
func (s *laggingSite) failOver() {
	s.pass(1500 * time.Millisecond)
	s.promote()
	s.failovers.Add(1)
}

func (s *laggingSite) startNode() *bridge.Local { return s.startNodeWith(s.db.Checkpoints()) }

func (s *laggingSite) startNodeWith(c bridge.Checkpoints) *bridge.Local {
	l := bridge.NewLocal(bridge.LocalConfig{Checkpoints: c, History: s.db.History(), Failovers: s.failovers.Load})
	s.Cleanup(func() { ok(s, l.Close(context.Background())) })
	return l
}

func passwords(text bridge.Secret) map[bridge.Role]bridge.Secret {
	return bridge.WithRoomPassword(nil, text)
}

func (s *laggingSite) storeRoom(keep bool) {
	r := persist.StoredRoom{Spec: bridge.Spec{ID: "r", Keep: keep, Secrets: passwords("first")}}
	r.Spec.Title, r.Spec.KeepChat, r.Spec.Default = "first", 10, bridge.Speaker
	if !keep {
		r.Creator = persist.AccountOf("host")
	}
	ok(s, s.db.Rooms().Create(s.Context(), r))
}

func (s *laggingSite) openRoom(l *bridge.Local) {
	ok(s, l.Create(s.Context(), bridge.Spec{ID: "r", Stored: true}))
}

func (s *laggingSite) changeStored(change func(*bridge.Spec)) {
	s.pass(time.Millisecond)
	must(s.db.Rooms().Change(s.Context(), "r", func(r *persist.StoredRoom) error {
		change(&r.Spec)
		return nil
	}))(s)
	s.pass(time.Millisecond)
}

func (s *laggingSite) command(l *bridge.Local, commands ...bridge.Command) {
	s.Helper()
	ok(s, bridge.RunCommands(s.Context(), l, "r", "test", commands...))
}

// redefine changes the password and the title as the APIs do. l is nil if the room does not run.
func (s *laggingSite) redefine(l *bridge.Local, to string) {
	s.changeStored(func(spec *bridge.Spec) { spec.Title, spec.Secrets = to, passwords(bridge.Secret(to)) })
	if l != nil {
		s.command(l, bridge.SetSecrets{Secrets: passwords(bridge.Secret(to))}, bridge.Describe{Title: &to, Defines: true})
	}
}

func (s *laggingSite) join(l *bridge.Local, user bridge.UserID) *bridge.Session {
	s.Helper()
	return must(l.Join(s.Context(), bridge.JoinRequest{Room: "r", User: user, Secret: "first", Grant: bridge.Grant{Role: bridge.Moderator}}))(s)
}

// expectDefinition checks the password and the title in the store and in the running room.
func (s *laggingSite) expectDefinition(l *bridge.Local, want string) {
	s.Helper()
	s.pass(3 * time.Second)
	stored := must(s.db.Rooms().Get(s.Context(), "r"))(s).Spec
	same(s, []any{stored.Title, string(stored.Secrets[bridge.Speaker])}, []any{want, want})
	same(s, must(l.Lookup(s.Context(), "r"))(s).Title, want)
	_, err := l.Join(s.Context(), bridge.JoinRequest{Room: "r", Name: "guest", Secret: bridge.Secret(want)})
	ok(s, err)
}

func (s *laggingSite) readChat(name bridge.RoomID) (texts []string) {
	for _, m := range must(s.db.History().Last(s.Context(), name, 10))(s) {
		texts = append(texts, m.Text)
	}
	return texts
}

func say(text string) bridge.Say { return bridge.Say{ID: bridge.NewMessageID(), Text: text} }

func TestQuietRoomAfterFailover(t *testing.T) {
	for _, kind := range []string{"kept", "host's", "temporary"} {
		t.Run(kind, func(t *testing.T) {
			inLaggingSite(t, func(s *laggingSite) {
				l, ctx, chat := s.startNode(), s.Context(), bridge.RoomID(bridge.MeetingChat+"r")
				if kind == "temporary" {
					ok(s, l.Create(ctx, bridge.Spec{ID: "r", Settings: bridge.Settings{KeepChat: 10}}))
				} else {
					s.storeRoom(kind == "kept")
					s.openRoom(l)
				}
				if kind == "kept" {
					chat = "r"
				}
				ann, eve := s.join(l, "ann"), s.join(l, "eve")
				ok(s, ann.Do(ctx, say("deleted")))
				s.stopReplication()
				for _, c := range []bridge.Command{
					bridge.ClearChat{}, say("lost"), bridge.Kick{Target: eve.At.Self.ID, Ban: true}, bridge.Lock{On: true}, bridge.SetWaitingRoom{On: true},
				} {
					ok(s, ann.Do(ctx, c))
				}
				s.failOver()
				s.pass(2 * time.Second)
				rec := must(s.db.Checkpoints().Read(ctx, "r"))(s)
				if c := rec.Checkpoint; c == nil || !c.Locked || !c.Spec.WaitingRoom || !rec.HasBanned("eve") {
					s.Errorf("the checkpoint is %+v", c)
				}
				same(s, s.readChat(chat), []string{"lost"})
			})
		})
	}
}

func TestBreakoutRoomAfterFailover(t *testing.T) {
	inLaggingSite(t, func(s *laggingSite) {
		l, ctx := s.startNode(), s.Context()
		s.storeRoom(true)
		s.openRoom(l)
		ann, ben := s.join(l, "ann"), s.join(l, "ben")
		s.stopReplication()
		ok(s, ann.Do(ctx, bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "red"}, Members: []bridge.ParticipantID{ben.At.Self.ID}}}}))
		s.pass(time.Second)
		must(ben.Drain(ctx))(s)
		ok(s, ben.Do(ctx, say("lost")))
		s.failOver()
		s.pass(2 * time.Second)
		same(s, must(s.db.Checkpoints().Load(ctx, "r"))(s).Breakouts.IsOpen(), true)
		same(s, must(s.db.Checkpoints().Load(ctx, ben.Room()))(s).Spec.Parent, bridge.RoomID("r"))
		same(s, s.readChat(bridge.MeetingChat+ben.Room()), []string{"lost"})
	})
}

func TestDefinitionAfterFailover(t *testing.T) {
	for name, test := range map[string]func(s *laggingSite, l *bridge.Local){
		"changed while it runs": func(s *laggingSite, l *bridge.Local) {
			s.openRoom(l)
			s.redefine(l, "old")
			s.stopReplication()
			s.redefine(l, "new")
			s.failOver()
			s.expectDefinition(l, "new")
		},
		"changed before it opens": func(s *laggingSite, l *bridge.Local) {
			previous := s.startNode()
			s.openRoom(previous)
			s.redefine(previous, "old")
			ok(s, previous.Close(s.Context()))
			s.stopReplication()
			s.redefine(nil, "new")
			s.changeStored(func(spec *bridge.Spec) { spec.Max = 7 })
			s.openRoom(l)
			s.failOver()
			s.expectDefinition(l, "new")
			same(s, must(s.db.Rooms().Get(s.Context(), "r"))(s).Spec.Max, 7)
		},
		"the owner fails with the primary": func(s *laggingSite, l *bridge.Local) {
			previous := s.startNode()
			s.openRoom(previous)
			s.redefine(previous, "old")
			s.stopReplication()
			s.redefine(previous, "new")
			state := must(previous.HandOver(s.Context(), "r"))(s)
			s.failOver()
			ok(s, l.Reopen(state))
			s.expectDefinition(l, "new")
		},
		"the node stops before its check": func(s *laggingSite, l *bridge.Local) {
			previous := s.startNode()
			s.openRoom(previous)
			s.stopReplication()
			s.redefine(previous, "new")
			s.failOver()
			ok(s, previous.Close(s.Context()))
			s.openRoom(l)
			s.expectDefinition(l, "new")
		},
		"a stale owner loses": func(s *laggingSite, l *bridge.Local) {
			stale := s.startNode()
			s.openRoom(stale)
			s.openRoom(l)
			s.stopReplication()
			s.redefine(stale, "old")
			s.failOver()
			s.redefine(l, "new")
			s.expectDefinition(l, "new")
			s.expectDefinition(stale, "new")
		},
		"other changes are not reverted": func(s *laggingSite, l *bridge.Local) {
			s.openRoom(l)
			s.redefine(l, "new")
			s.changeStored(func(spec *bridge.Spec) { spec.Max, spec.WaitingRoom = 7, true })
			s.command(l, bridge.Describe{Title: new("a moderator's")})
			s.stopReplication()
			s.failOver()
			s.pass(3 * time.Second)
			stored := must(s.db.Rooms().Get(s.Context(), "r"))(s).Spec
			same(s, []any{stored.Title, stored.Max, stored.WaitingRoom}, []any{"new", 7, true})
		},
		"deleted after the failover": func(s *laggingSite, l *bridge.Local) {
			s.openRoom(l)
			s.stopReplication()
			s.redefine(l, "new")
			s.failOver()
			ok(s, s.db.Rooms().Delete(s.Context(), "r"))
			s.expectNoRoom(l)
		},
	} {
		for _, keep := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", keep ", keep), func(t *testing.T) {
				inLaggingSite(t, func(s *laggingSite) {
					s.storeRoom(keep)
					test(s, s.startNode())
				})
			})
		}
	}
}

func (s *laggingSite) expectNoRoom(l *bridge.Local) {
	s.Helper()
	s.pass(3 * time.Second)
	_, err := s.db.Rooms().Get(s.Context(), "r")
	same(s, bridge.CodeOf(err), bridge.NotFound)
	_, err = s.db.Checkpoints().Load(s.Context(), "r")
	same(s, bridge.CodeOf(err), bridge.NotFound)
	same(s, len(l.Rooms()), 0)
}

func TestKeptRoomCreatedDuringLag(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		t.Run(fmt.Sprint("deleted ", deleted), func(t *testing.T) {
			inLaggingSite(t, func(s *laggingSite) {
				l := s.startNode()
				s.stopReplication()
				s.storeRoom(true)
				s.openRoom(l)
				s.failOver()
				if deleted { // a deletion finds no definition, and closes the room
					s.command(l, bridge.CloseRoom{Reason: bridge.ByEnd})
					s.expectNoRoom(l)
					return
				}
				s.expectDefinition(l, "first")
				same(s, len(must(persist.ListKeptRooms(s.Context(), s.db.Rooms()))(s)), 1)
			})
		})
	}
}

// The room has not applied the erasure yet.
func TestFailoverRestoresNoErasedData(t *testing.T) {
	inLaggingSite(t, func(s *laggingSite) {
		l, ctx := s.startNode(), s.Context()
		s.storeRoom(false)
		s.openRoom(l)
		ok(s, s.join(l, "host").Do(ctx, say("erased")))
		ok(s, s.join(l, "ann").Do(ctx, say("stays")))
		s.pass(time.Second)
		exec(s, s.url, `INSERT INTO erasures (account, at) VALUES ($1, $2)`, persist.AccountOf("host").String(), time.Now().UnixMicro())
		exec(s, s.url, `DELETE FROM messages; DELETE FROM rooms`)
		s.stopReplication()
		s.failOver()
		s.pass(3 * time.Second)
		same(s, s.readChat(bridge.MeetingChat+"r"), []string{"stays"})
		_, err := s.db.Rooms().Get(ctx, "r")
		same(s, bridge.CodeOf(err), bridge.NotFound)
	})
}

// distantCheckpoints counts the calls of a store that takes 10 ms for each read.
type distantCheckpoints struct {
	bridge.Checkpoints
	reads, writes, active, peak atomic.Int64
}

func (c *distantCheckpoints) Read(ctx context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	c.reads.Add(1)
	c.peak.Store(max(c.active.Add(1), c.peak.Load()))
	defer c.active.Add(-1)
	bridge.Sleep(ctx, 10*time.Millisecond)
	return c.Checkpoints.Read(ctx, room)
}

func (c *distantCheckpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	c.writes.Add(1)
	return c.Checkpoints.Replace(ctx, room, rec, expires)
}

func TestFailoverOfManyRooms(t *testing.T) {
	inLaggingSite(t, func(s *laggingSite) {
		const rooms = 100
		calls := &distantCheckpoints{Checkpoints: s.db.Checkpoints()}
		l := s.startNodeWith(calls)
		for i := range rooms {
			ok(s, l.Create(s.Context(), bridge.Spec{ID: bridge.RoomID(fmt.Sprint("r", i))}))
		}
		ok(s, l.Create(s.Context(), bridge.Spec{ID: "r"}))
		s.stopReplication()
		ok(s, s.join(l, "ann").Do(s.Context(), bridge.Lock{On: true}))
		s.failOver()
		calls.reads.Store(0)
		calls.writes.Store(0)
		s.pass(time.Minute)
		same(s, []int64{calls.reads.Load(), calls.writes.Load()}, []int64{rooms + 1, 1})
		if peak := calls.peak.Load(); peak > 4 {
			s.Errorf("%d concurrent reads", peak)
		}
	})
}
