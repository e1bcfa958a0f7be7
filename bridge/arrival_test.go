package bridge

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// fullNode refuses the clients whose standing is below needs.
type fullNode struct {
	*Local
	t     *testing.T
	needs Standing
}

func onFullNode(t *testing.T, f func(n *fullNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &fullNode{Local: NewLocal(LocalConfig{}), t: t}
		defer n.Close(t.Context())
		n.SetArrivalPolicy(func(_ context.Context, _ Arrival, standing StandingFunc) (func(bool), error) {
			if n.needs > NewMeeting && standing(n.needs == Returning) < n.needs {
				return nil, Errorf(Unavailable, "full")
			}
			return func(bool) {}, nil
		})
		f(n)
	})
}

func (n *fullNode) Join(ctx context.Context, req JoinRequest) (*Session, error) {
	return n.Arrive(ctx, req, func() (*Session, error) { return n.Local.Join(ctx, req) })
}

func (n *fullNode) expect(want Code, req JoinRequest) *Session {
	n.t.Helper()
	s, err := n.Join(n.t.Context(), req)
	n.check(want, err)
	return s
}

func (n *fullNode) check(want Code, err error) {
	n.t.Helper()
	if CodeOf(err) != want {
		n.t.Fatalf("got %v, want the code %v", err, want)
	}
}

func (n *fullNode) leave(s *Session) { n.check(0, s.Leave(n.t.Context(), ByLoss)) }

func (n *fullNode) rename(s *Session, name string) {
	n.check(0, s.Do(n.t.Context(), Rename{Name: name}))
	synctest.Wait()
	_, err := s.Drain(n.t.Context())
	n.check(0, err)
}

func pupil(name string) JoinRequest {
	return JoinRequest{Room: "class", Create: &Spec{}, Kind: Guest, Name: name, Dialect: "test", Remote: netip.MustParseAddr("192.0.2.1")}
}

func TestAProvenReturnSurvivesRenameMoveAndNetwork(t *testing.T) {
	for _, prove := range []func(*JoinRequest){
		func(r *JoinRequest) { r.Key = "key" },
		func(r *JoinRequest) { r.User = "ann" },
		func(r *JoinRequest) { r.ID = nthID(1) },
	} {
		for room, want := range map[RoomID]Code{"class": 0, "moved": 0, "other": Unavailable} {
			onFullNode(t, func(n *fullNode) {
				req := pupil("Ann")
				prove(&req)
				s := n.expect(0, req)
				n.needs = Returning
				req.Room = "moved"
				n.check(0, s.Move(n.t.Context(), req))
				n.leave(s)
				req.Room, req.Name = room, "Anne"
				req.Remote = netip.MustParseAddr("198.51.100.1")
				for range 3 {
					n.expect(want, req)
				}
			})
		}
	}
}

func TestAClassWithoutKeysReloads(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		joinAll := func() (all []*Session) {
			for range 30 {
				s := n.expect(0, pupil(""))
				n.rename(s, s.At.Self.ID.String())
				all = append(all, s)
			}
			return all
		}
		n.expect(0, JoinRequest{Room: "class", Create: &Spec{}, User: "teacher"})
		n.needs = MeetingHere
		class := joinAll()
		n.needs = Returning
		for range 2 {
			reloaded := joinAll()
			n.expect(Unavailable, pupil(""))
			for _, s := range class {
				n.leave(s)
			}
			class = reloaded
		}
	})
}

func TestANamesakeTakesNoPlaceAway(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		keyed := pupil("Ben")
		keyed.Key = "key"
		n.expect(0, keyed)
		ann := n.expect(0, pupil("A"))
		n.rename(ann, "Ann")
		n.needs = Returning
		n.expect(Unavailable, pupil("Ben"))
		n.expect(Unavailable, pupil("Eve"))
		n.expect(0, pupil("Ann"))
		n.expect(Unavailable, pupil("Ann"))
		n.leave(ann)
		n.expect(0, pupil("Ann")).Detach(n.t.Context(), time.Minute)
		n.expect(0, pupil("Ann"))
		n.expect(Unavailable, pupil("Ann"))
	})
}

func TestOnlyASuccessfulJoinTakesAPlace(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		req := pupil("Ann")
		req.Create.Secrets = map[Role]Secret{Speaker: "right", Listener: "listen"}
		req.Secret = "right"
		n.expect(0, req)
		n.needs = Returning
		mistyped := req
		mistyped.Secret = "wrong"
		n.expect(WrongSecret, mistyped)
		n.check(0, ProbeJoin(n.t.Context(), n, req))
		_, err := n.Arrive(n.t.Context(), req, func() (*Session, error) {
			n.expect(Unavailable, req) // a concurrent join
			return n.Local.Join(n.t.Context(), req)
		})
		n.check(0, err)
		n.check(Unavailable, ProbeJoin(n.t.Context(), n, req))
	})
}

func TestAPlaceExpires(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		n.leave(n.expect(0, pupil("Ann")))
		n.needs = Returning
		time.Sleep(returnTime) // virtual time
		n.leave(n.expect(0, pupil("Ann")))
		time.Sleep(returnTime + 1) // virtual time
		n.needs = MeetingHere
		n.expect(Unavailable, pupil("Ann"))
		expectSame(t, "entries", len(n.places.byRoom)+len(n.places.ended), 0)
	})
}

func TestACallerIsJudgedByItsMeeting(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		call := func(want Code, number byte) *Session {
			return n.expect(want, JoinRequest{
				Room: "calls*", Create: &Spec{}, Kind: Phone, Shows: ShowsMoves, Remote: nthAddress(number).Addr(),
				Grant: Grant{Kind: GrantServer, Role: Listener},
			})
		}
		enter := func(want Code, s *Session, room RoomID) {
			n.check(want, s.Move(n.t.Context(), JoinRequest{Room: room, Create: &Spec{}, CallerKey: "1", TemporaryKey: true}))
		}
		n.expect(0, pupil("Ann"))
		n.needs = MeetingHere
		s := call(0, 1)
		enter(Unavailable, s, "other")
		enter(0, s, "class")
		n.needs = Returning
		call(Unavailable, 2)
		s = call(0, 1)
		enter(Unavailable, s, "other")
		enter(0, s, "class")
	})
}

func TestOnlyARecentJoinIsANewcomer(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		expect := func(who string, s *Session, want bool) {
			if s.IsNewcomer() != want {
				t.Errorf("%s is a newcomer: %t", who, !want)
			}
		}
		stays, moves, leaves := n.expect(0, pupil("Ann")), n.expect(0, pupil("Ben")), n.expect(0, pupil("Carla"))
		n.check(0, moves.Move(n.t.Context(), JoinRequest{Room: "group", Create: &Spec{}, Kind: Guest, Name: "Ben"}))
		n.leave(leaves)
		dan := pupil("Dan")
		dan.Key = "key"
		n.leave(n.expect(0, dan))
		expect("a participant who has returned to a node with spare capacity", n.expect(0, dan), false)
		n.needs = Returning
		expect("a participant who has returned", n.expect(0, pupil("Carla")), false)
		expect("a participant who has moved", moves, false)
		expect("a participant who has just joined", stays, true)
		<-time.After(newcomerTime)
		expect("a participant of a running call", stays, false)
	})
}

func TestAProbeArrivesWithItsClientsID(t *testing.T) {
	onFullNode(t, func(n *fullNode) {
		var clients []ParticipantID
		n.SetArrivalPolicy(func(_ context.Context, a Arrival, _ StandingFunc) (func(bool), error) {
			clients = append(clients, a.Client)
			return nil, Errorf(Unavailable, "full")
		})
		req := pupil("Ann")
		req.ID = nthID(1)
		n.expect(Unavailable, req)
		n.check(Unavailable, ProbeJoin(t.Context(), n, req))
		n.check(Unavailable, ProbeJoin(t.Context(), n, pupil("Ben")))
		if want := []ParticipantID{req.ID, req.ID, {}}; !slices.Equal(clients, want) {
			t.Errorf("the policy got the clients %v, want %v", clients, want)
		}
	})
}
