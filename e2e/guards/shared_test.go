package guards

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/memnet"
)

// sharedRoom is a recorded room with a waiting room, a poll and dial-in.
type sharedRoom struct {
	*testing.T
	rooms       *bridge.Local
	engine      *bridgetest.Media
	host        *bridge.Session
	trunk       *memnet.Listener
	personalPIN string
}

// A sharer is one connection of a person who has a shared credential. Its id is zero if it was refused.
type sharer struct {
	id      bridge.ParticipantID
	session *bridge.Session // nil for a SIP call
	phone   *siptest.Phone
}

// A sharedCredential connects the n-th person who has it.
type sharedCredential func(r *sharedRoom, n int) sharer

// sharedBy returns namesakes with their own addresses and, if hasKeys is set, their own browsers.
func sharedBy(req bridge.JoinRequest, hasKeys bool) sharedCredential {
	return func(r *sharedRoom, n int) sharer {
		req.Room, req.Name, req.Remote = "r", "Leon", netip.AddrFrom4([4]byte{198, 51, 100, byte(n)})
		if hasKeys {
			req.Key = bridge.Secret(fmt.Sprint("key ", n))
		}
		s, err := r.rooms.Join(r.Context(), req)
		if err != nil {
			return sharer{}
		}
		return sharer{id: s.At.Self.ID, session: s}
	}
}

func calledWith(personal, withheld bool) sharedCredential {
	return func(r *sharedRoom, n int) sharer {
		pin, number := siptest.PIN, fmt.Sprintf("+4930%d234567", n)
		if personal {
			pin = r.personalPIN
		}
		if withheld {
			number = "anonymous"
		}
		near, far := memnet.Pipe(trunkAddress(), trunkAddress(), 1<<16, func() bool { return true })
		r.check(r.trunk.Offer(r.Context(), far))
		phone := siptest.NewPhone(r.T, near, number, siptest.ID)
		phone.Call()
		phone.Press(pin)
		synctest.Wait()
		peers := r.engine.Peers()
		return sharer{id: peers[len(peers)-1].Config.Owner, phone: phone}
	}
}

func trunkAddress() *net.TCPAddr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5060} }

func personalGrant(kind bridge.GrantKind) bridge.Grant {
	g := bridge.Grant{Kind: bridge.GrantInvitation, ID: "mailed"}
	g.Kind, g.Invitee, g.Role = kind, g.InvitedGuest(), bridge.Speaker
	return g
}

// TestSharedCredentials lets two persons use one credential. An account and a LiveKit identity are one person by definition.
func TestSharedCredentials(t *testing.T) {
	type request = bridge.JoinRequest
	grant := func(kind bridge.GrantKind) request {
		return request{Grant: bridge.Grant{Kind: kind, ID: "shared", Role: bridge.Speaker}}
	}
	mailed := request{Grant: personalGrant(bridge.GrantInvitation)}
	ofAccount := request{Kind: bridge.Phone, User: "test:cohost", Grant: personalGrant(bridge.GrantPIN)}
	for name, c := range map[string]struct {
		connect       sharedCredential
		banned, third string // the places after the ban of the first person: of its next connection, and of a newcomer
	}{
		"the room's name":             {sharedBy(request{}, true), "outside", "waiting"},
		"a password":                  {sharedBy(request{Secret: "speak"}, true), "outside", "waiting"},
		"a password, without keys":    {sharedBy(request{Secret: "speak"}, false), "outside", "waiting"},
		"a link":                      {sharedBy(grant(bridge.GrantLink), true), "outside", "waiting"},
		"an invitation code":          {sharedBy(grant(bridge.GrantInvitation), true), "outside", "waiting"},
		"a conference token":          {sharedBy(grant(bridge.GrantToken), false), "outside", "waiting"},
		"a mailed link":               {sharedBy(mailed, true), "outside", "waiting"},
		"a mailed link, without keys": {sharedBy(mailed, false), "outside", "outside"},
		"the room's PIN":              {calledWith(false, false), "outside", "waiting"},
		"the room's PIN, withheld":    {calledWith(false, true), "waiting", "waiting"},
		"a mailed PIN":                {calledWith(true, false), "outside", "waiting"},
		"a mailed PIN, withheld":      {calledWith(true, true), "outside", "outside"},
		"an account's PIN":            {sharedBy(ofAccount, true), "outside", "waiting"},
	} {
		inSharedRoom(t, name, func(r *sharedRoom) {
			first := r.admit(c.connect(r, 1))
			r.consent(first)
			second := r.admit(c.connect(r, 2))
			r.consent(first)
			r.expectRecorded(second, false)
			r.expectTwoVotes(first, second)
			r.check(r.host.Do(r.Context(), bridge.Kick{Target: first.id, Ban: true}))
			r.expectPlace(first, "outside")
			r.expectPlace(second, "inside")
			r.expectPlace(c.connect(r, 1), c.banned)
			r.expectPlace(c.connect(r, 3), c.third)
		})
	}
}

func TestRedialKeepsOnlyTheAdmission(t *testing.T) {
	for name, connect := range map[string]sharedCredential{
		"the room's PIN": calledWith(false, false), "a mailed PIN": calledWith(true, false), "a mailed PIN, withheld": calledWith(true, true),
	} {
		inSharedRoom(t, name, func(r *sharedRoom) {
			first := r.admit(connect(r, 1))
			r.consent(first)
			<-time.After(sharedCallLimit + 30*time.Second) // the server drops the call
			r.expectPlace(first, "outside")
			r.expectPlace(calledWith(true, false)(r, 2), "waiting")
			again := connect(r, 1)
			r.expectPlace(again, "inside")
			r.expectRecorded(again, false)
		})
	}
}

func TestBanOfCallerSparesTheAccount(t *testing.T) {
	inSharedRoom(t, "an invitee", func(r *sharedRoom) {
		signIn := sharedBy(bridge.JoinRequest{User: "test:ann", Grant: personalGrant(bridge.GrantInvitation)}, true)
		call := sharedBy(bridge.JoinRequest{User: "test:ann", Grant: personalGrant(bridge.GrantPIN), Kind: bridge.Phone}, true)
		ann := r.admit(signIn(r, 1))
		r.consent(ann)
		caller := r.admit(call(r, 2))
		r.expectRecorded(caller, false)
		r.check(r.host.Do(r.Context(), bridge.Kick{Target: caller.id, Ban: true}))
		r.expectPlace(ann, "inside")
		r.expectPlace(signIn(r, 1), "inside")
	})
}

func TestObjectionCoversTheInviteesCalls(t *testing.T) {
	inSharedRoom(t, "without an account", func(r *sharedRoom) {
		pin := personalGrant(bridge.GrantPIN)
		call := sharedBy(bridge.JoinRequest{User: pin.Invitee, Grant: pin, Kind: bridge.Phone}, true)
		gus, caller := r.admit(sharedBy(bridge.JoinRequest{Grant: personalGrant(bridge.GrantInvitation)}, true)(r, 1)), r.admit(call(r, 2))
		r.consent(caller)
		r.check(gus.session.Do(r.Context(), bridge.SetConsent{Consent: bridge.ConsentNo}))
		r.expectRecorded(caller, false)
		if call(r, 3).session.At.Self.Consent != bridge.ConsentNo {
			r.Error("a later call lacks the objection")
		}
	})
}

const sharedCallLimit = 10 * time.Second

func inSharedRoom(t *testing.T, name string, test func(*sharedRoom)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			ctx, r := t.Context(), &sharedRoom{T: t, engine: &bridgetest.Media{}, trunk: memnet.NewListener(trunkAddress(), 1)}
			r.rooms = bridge.NewLocal(bridge.LocalConfig{Media: r.engine})
			defer r.rooms.Close(ctx)
			class := persist.Meeting{Attendees: []persist.Attendee{{Contact: persist.Contact{Mail: "class@example.org"}}}}
			env := dialects.Env{Host: r.rooms, Gate: &dialecttest.Gate{}, Store: &siptest.Store{Room: "r", Event: &class}, Log: slog.New(slog.DiscardHandler)}
			number, err := env.Store.DialIns().ByID(ctx, siptest.ID)
			r.check(err)
			number, err = env.Schedule().PINs.OfAttendee(ctx, number, class, class.Attendees[0])
			r.check(err)
			r.personalPIN = string(number.PIN)
			server, err := sip.Start(sip.Config{
				TCP: r.trunk, Address: func(a netip.Addr) netip.Addr { return a }, Draining: func() bool { return false },
				Trunks: []sip.Trunk{{Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}}, MaxCalls: 9, MaxDuration: sharedCallLimit,
			}, env)
			r.check(err)
			defer server.Close()
			spec := bridge.Spec{
				Secrets:  map[bridge.Role]bridge.Secret{bridge.Moderator: "lead", bridge.Speaker: "speak"},
				Settings: bridge.Settings{WaitingRoom: true, Consent: bridge.ConsentAsk},
			}
			r.host, err = r.rooms.Join(ctx, bridge.JoinRequest{Room: "r", Create: &spec, Secret: "lead"})
			r.check(err)
			r.check(r.host.Do(ctx, bridge.Record{On: true}))
			test(r)
		})
	})
}

func (r *sharedRoom) check(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
	synctest.Wait()
}

func (r *sharedRoom) read() bridge.Snapshot {
	at, err := bridge.ReadRoom(r.Context(), r.rooms, "r", "test")
	r.check(err)
	return at
}

func (r *sharedRoom) expectPlace(s sharer, want string) {
	r.Helper()
	at, got := r.read(), "outside"
	for place, list := range map[string][]bridge.Participant{"inside": at.Participants, "waiting": at.Knocking} {
		if slices.ContainsFunc(list, func(p bridge.Participant) bool { return p.ID == s.id }) {
			got = place
		}
	}
	if got != want {
		r.Fatalf("the participant is %s, want %s", got, want)
	}
}

func (r *sharedRoom) expectRecorded(s sharer, want bool) {
	r.Helper()
	at := r.read()
	if got := slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.ID == s.id && at.Room.Records(p) }); got != want {
		r.Errorf("the participant is recorded: %t, want %t", got, want)
	}
}

func (r *sharedRoom) admit(s sharer) sharer {
	r.Helper()
	r.expectPlace(s, "waiting")
	r.check(r.host.Do(r.Context(), bridge.Admit{Target: s.id, OK: true}))
	if s.session != nil {
		r.check(s.session.Do(r.Context(), bridge.Enter{}))
	}
	r.expectPlace(s, "inside")
	return s
}

func (r *sharedRoom) consent(s sharer) {
	if r.Helper(); s.phone != nil {
		s.phone.Press("3")
		synctest.Wait()
	} else {
		r.check(s.session.Do(r.Context(), bridge.SetConsent{Consent: bridge.ConsentYes}))
	}
	r.expectRecorded(s, true)
}

// expectTwoVotes expects callers, who cannot vote, to be counted as two such persons.
func (r *sharedRoom) expectTwoVotes(both ...sharer) {
	r.Helper()
	poll := bridge.StartPoll{ID: bridge.NewMessageID(), Topic: "Cake?", Choices: []string{"yes", "no"}, Duration: time.Hour}
	r.check(r.host.Do(r.Context(), poll))
	want := bridge.PollStatus{Poll: poll.ID, Unable: 1} // the host
	for choice, s := range both {
		if s.session == nil || s.session.At.Self.Kind == bridge.Phone {
			want.Unable++
			continue
		}
		want.Voters++
		r.check(s.session.Do(r.Context(), bridge.Vote{Poll: poll.ID, Choices: []int{choice}}))
	}
	<-time.After(2 * bridge.PollInterval)
	events, _ := r.host.Drain(r.Context())
	if !slices.Contains(events, bridge.Event(want)) {
		r.Errorf("the host has not received %+v", want)
	}
}
