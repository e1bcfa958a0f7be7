package bridge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// attendedRoom is an operator's room with a waiting room and a moderator, on a node that can be replaced.
type attendedRoom struct {
	*testing.T
	rooms *bridge.Local
	store *memoryCheckpoints
	host  *bridge.Session
}

func inAttendedRoom(t *testing.T, name string, test func(*attendedRoom)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &attendedRoom{T: t, store: &memoryCheckpoints{}}
			r.restart()
			test(r)
		})
	})
}

func (r *attendedRoom) restart() {
	r.store = r.store.afterCrash()
	r.rooms = newLocal(r.T, bridge.LocalConfig{Checkpoints: r.store})
	spec := bridge.Spec{ID: "room", Keep: true, Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}}
	expectCode(r.T, r.rooms.Create(r.Context(), spec), 0)
	r.joinHost()
}

func (r *attendedRoom) failOver() {
	state, err := r.rooms.HandOver(r.Context(), "room")
	expectCode(r.T, err, 0)
	r.rooms = newLocal(r.T, bridge.LocalConfig{})
	expectCode(r.T, r.rooms.Reopen(state), 0)
	time.Sleep(10 * time.Second) // virtual time: no node claims the members
	r.joinHost()
}

func (r *attendedRoom) joinHost() {
	req := guestAt("Host", "192.0.2.200")
	req.Grant = bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}
	r.host = r.join(req)
}

func (r *attendedRoom) join(req bridge.JoinRequest) *bridge.Session {
	r.Helper()
	return mustJoin(r.T, r.rooms, req)
}

func (r *attendedRoom) do(s *bridge.Session, commands ...bridge.Command) {
	r.Helper()
	for _, c := range commands {
		expectCode(r.T, s.Do(r.Context(), c), 0)
	}
}

func (r *attendedRoom) admit(req bridge.JoinRequest) *bridge.Session {
	r.Helper()
	s := r.join(req)
	r.do(r.host, bridge.Admit{Target: s.At.Self.ID, OK: true})
	r.do(s, bridge.Enter{})
	return s
}

func (r *attendedRoom) participants() map[bridge.ParticipantID]bridge.Participant {
	at, err := bridge.ReadRoom(r.Context(), r.rooms, "room", "test")
	expectCode(r.T, err, 0)
	all := map[bridge.ParticipantID]bridge.Participant{}
	for _, p := range append(at.Participants, at.Elsewhere...) {
		all[p.ID] = p
	}
	return all
}

func guestWithLink() bridge.JoinRequest {
	req := guestAt("Ann", "192.0.2.1")
	req.Key = "ann's key"
	req.Grant = bridge.Grant{ID: "link-1", Kind: bridge.GrantLink, Role: bridge.Speaker, Expires: time.Now().Add(time.Minute)}
	return req
}

func openRed(s *bridge.Session) bridge.Command {
	return bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}, Members: []bridge.ParticipantID{s.At.Self.ID}}}}
}

func TestAttendanceSurvives(t *testing.T) {
	for name, interrupt := range map[string]func(*attendedRoom, *bridge.Session){
		"a reload":     func(r *attendedRoom, s *bridge.Session) { s.Leave(r.Context(), bridge.ByWish) },
		"a second tab": func(*attendedRoom, *bridge.Session) {},
		"a restart":    func(r *attendedRoom, _ *bridge.Session) { r.restart() },
		"a failover":   func(r *attendedRoom, _ *bridge.Session) { r.failOver() },
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			req := guestWithLink()
			ann := r.admit(req)
			r.do(r.host, bridge.SetRole{Target: ann.At.Self.ID, Role: bridge.Moderator}, forceMute(ann), openRed(ann), bridge.Lock{On: true})
			ann.Drain(r.Context()) // moves to the group
			r.do(ann, bridge.SetConsent{Consent: bridge.ConsentNo})
			time.Sleep(2 * time.Minute) // virtual time: the link expires
			interrupt(r, ann)

			stranger := req
			stranger.Key = "another key"
			expectCode(r.T, joinError(r.T, r.rooms, stranger), bridge.WrongSecret)
			req.Remote = req.Remote.Next()
			ann = r.join(req)
			equal(r.T, "waiting", ann.At.Waiting, false)
			equal(r.T, "role", ann.At.Self.Role, bridge.Moderator)
			equal(r.T, "proven", ann.Proven(), true)
			equal(r.T, "consent", ann.At.Self.Consent, bridge.ConsentNo)
			equal(r.T, "group", ann.At.Group.Name, "Red")
			equal(r.T, "force-muted", forceMuted(r.T, ann, bridge.Camera), true)
		})
	}
}

func TestPrivilegesEnd(t *testing.T) {
	for name, change := range map[string]func(*attendedRoom, *bridge.Session, *bridge.JoinRequest){
		"without the key":     func(_ *attendedRoom, _ *bridge.Session, req *bridge.JoinRequest) { req.Key = "" },
		"under another grant": func(_ *attendedRoom, _ *bridge.Session, req *bridge.JoinRequest) { req.Grant = bridge.Grant{} },
		"after a revocation": func(r *attendedRoom, s *bridge.Session, _ *bridge.JoinRequest) {
			s.Leave(r.Context(), bridge.ByModerator)
		},
		"after a reload and a kick": func(r *attendedRoom, s *bridge.Session, req *bridge.JoinRequest) {
			s.Detach(r.Context(), time.Minute)
			r.do(r.host, bridge.Kick{Target: r.join(*req).At.Self.ID})
		},
		"after a kick": func(r *attendedRoom, s *bridge.Session, _ *bridge.JoinRequest) {
			r.do(r.host, bridge.Kick{Target: s.At.Self.ID})
		},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			req := guestWithLink()
			ann := r.admit(req)
			r.do(r.host, bridge.SetRole{Target: ann.At.Self.ID, Role: bridge.Moderator})
			r.do(ann, bridge.SetConsent{Consent: bridge.ConsentNo})
			change(r, ann, &req)
			ann.Leave(r.Context(), bridge.ByWish)
			ann = r.join(req)
			equal(r.T, "waiting", ann.At.Waiting, true)
			equal(r.T, "role", ann.At.Self.Role, bridge.Speaker)
			equal(r.T, "consent", ann.At.Self.Consent, bridge.ConsentNo)
		})
	}
}

func TestAttendanceEndsWithTheMeeting(t *testing.T) {
	for name, end := range map[string]func(*attendedRoom){
		"a moderator ends it": func(r *attendedRoom) { r.do(r.host, bridge.CloseRoom{}) },
		"the room stays empty": func(r *attendedRoom) {
			r.host.Leave(r.Context(), bridge.ByWish)
			time.Sleep(bridge.DefaultEmptyTimeout + time.Second) // virtual time
		},
		"the operator closes the room": func(r *attendedRoom) {
			expectCode(r.T, bridge.RunCommands(r.Context(), r.rooms, "room", "test", bridge.CloseRoom{}), 0)
			r.restart()
		},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			r.admit(userAt("ann", "192.0.2.1")).Leave(r.Context(), bridge.ByWish)
			end(r)
			equal(r.T, "waiting", r.join(userAt("ann", "192.0.2.1")).At.Waiting, true)
		})
	}
}

func TestModerationReachesThePerson(t *testing.T) {
	inAttendedRoom(t, "second tab", func(r *attendedRoom) {
		first, second := r.admit(userAt("ann", "192.0.2.1")), r.join(userAt("ann", "192.0.2.2"))
		colleague := r.admit(guestAt("Bob", "192.0.2.1"))
		r.do(first, bridge.SetConsent{Consent: bridge.ConsentNo})
		r.do(r.host, forceMute(first))
		equal(r.T, "force-muted", forceMuted(r.T, second, bridge.Camera), true)
		r.do(r.host, bridge.SetRole{Target: first.At.Self.ID, Role: bridge.Listener})
		p := r.participants()[second.At.Self.ID]
		equal(r.T, "role", p.Role, bridge.Listener)
		equal(r.T, "consent", p.Consent, bridge.ConsentNo)
		r.do(r.host, bridge.Kick{Target: first.At.Self.ID, Ban: true})
		equal(r.T, "participants", len(r.participants()), 2)
		equal(r.T, "the colleague's role", r.participants()[colleague.At.Self.ID].Role, bridge.Speaker)
	})
	inAttendedRoom(t, "players of one key", func(r *attendedRoom) {
		req := userAt("key", "192.0.2.1")
		req.Grant = bridge.Grant{ID: "key", Kind: bridge.GrantStreamKey, Role: bridge.Listener}
		first, second := r.admit(req), r.admit(req)
		equal(r.T, "the second player has waited", second.At.Waiting, true)
		r.do(r.host, bridge.Kick{Target: first.At.Self.ID, Ban: true})
		equal(r.T, "participants", len(r.participants()), 1)
	})
	inAttendedRoom(t, "name after the join", func(r *attendedRoom) {
		ann := r.admit(guestAt("Ann", "192.0.2.1"))
		r.do(ann, bridge.SetConsent{Consent: bridge.ConsentNo})
		r.do(r.host, openRed(ann))
		ann.Leave(r.Context(), bridge.ByWish)
		ann = r.admit(guestAt("", "192.0.2.1"))
		r.do(ann, bridge.Rename{Name: "Ann"})
		ann.Drain(r.Context())
		p := r.participants()[ann.At.Self.ID]
		equal(r.T, "consent", p.Consent, bridge.ConsentNo)
		equal(r.T, "in the main room", p.In.IsZero(), false)
	})
	inAttendedRoom(t, "caller", func(r *attendedRoom) {
		id := r.admit(bridge.JoinRequest{Room: "room", Kind: bridge.Phone, Grant: bridge.Grant{Kind: bridge.GrantPIN, Role: bridge.Listener}}).At.Self.ID
		r.do(r.host, bridge.SetRole{Target: id, Role: bridge.Speaker})
		expectCode(r.T, r.host.Do(r.Context(), bridge.SetRole{Target: id, Role: bridge.Moderator}), bridge.Forbidden)
		expectCode(r.T, r.host.Do(r.Context(), bridge.Permit{Target: id, Add: bridge.Kicking}), bridge.Forbidden)
	})
}

func TestOnlyParticipantReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, req := newLocal(t, bridge.LocalConfig{}), userAt("ann", "192.0.2.1")
		req.Create = &bridge.Spec{EmptyTimeout: time.Second}
		ann := mustJoin(t, l, req)
		expectCode(t, ann.Do(t.Context(), bridge.SetConsent{Consent: bridge.ConsentNo}), 0)
		expectCode(t, ann.Do(t.Context(), openRed(ann)), 0)
		ann.Leave(t.Context(), bridge.ByWish)
		time.Sleep(10 * time.Second) // virtual time
		ann = mustJoin(t, l, req)
		equal(t, "consent", ann.At.Self.Consent, bridge.ConsentNo)
		equal(t, "group", ann.At.Group.Name, "Red")
	})
}

func TestRestrictionsCannotBeShed(t *testing.T) {
	inAttendedRoom(t, "a demotion by a kick", func(r *attendedRoom) {
		req := guestWithLink()
		req.Grant.Role = bridge.Moderator
		id := r.join(req).At.Self.ID
		r.do(r.host, bridge.SetRole{Target: id, Role: bridge.Speaker}, bridge.Kick{Target: id})
		equal(r.T, "role", r.join(req).At.Self.Role, bridge.Speaker)
	})
	inAttendedRoom(t, "an attendance by another client's joins", func(r *attendedRoom) {
		r.admit(userAt("ann", "192.0.2.1")).Leave(r.Context(), bridge.ByWish)
		for range 2100 {
			r.join(guestAt("", "192.0.2.9")).Leave(r.Context(), bridge.ByWish)
			r.host.Drain(r.Context())
		}
		equal(r.T, "waiting", r.join(userAt("ann", "192.0.2.1")).At.Waiting, false)
	})
}

func TestRepeatedAnswersAreStoredTogether(t *testing.T) {
	inAttendedRoom(t, "checkpoint", func(r *attendedRoom) {
		for range 10 {
			r.do(r.host, bridge.SetConsent{Consent: bridge.ConsentNo}, bridge.SetConsent{Consent: bridge.ConsentYes})
		}
		r.do(r.host, bridge.SetConsent{Consent: bridge.ConsentNo})
		stored := func() bridge.Consent { return r.store.afterCrash().saved.Checkpoint.Attendances[0].Consent }
		equal(r.T, "immediately", stored(), bridge.ConsentYes)
		time.Sleep(2 * time.Second) // virtual time
		equal(r.T, "later", stored(), bridge.ConsentNo)
	})
}
