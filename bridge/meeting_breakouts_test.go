package bridge_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
)

// workshop is a room whose clients the server moves. Ann and Bob have cameras.
type workshop struct {
	*bridgetest.Room
	t              *testing.T
	all            []*bridgetest.Member
	mo, ann, bob   *bridgetest.Member
	annCam, bobCam bridge.PublicationID
	red, blue      bridge.GroupID
}

func inWorkshop(t *testing.T, s bridge.Spec, test func(*testing.T, *workshop)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &workshop{Room: bridgetest.NewRoom(t, s), t: t, red: bridge.NewGroupID(), blue: bridge.NewGroupID()}
		w.mo = w.add(bridge.JoinRequest{Name: "Mo", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}})
		w.ann = w.add(bridge.JoinRequest{Name: "Ann", User: "ann", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Speaker}})
		w.bob = w.add(bridge.JoinRequest{Name: "Bob", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Speaker}})
		w.annCam, w.bobCam = w.ann.Shares(bridge.Camera), w.bob.Shares(bridge.Camera)
		w.settle()
		test(t, w)
	})
}

func (w *workshop) add(req bridge.JoinRequest) *bridgetest.Member {
	req.Shows |= bridge.ShowsPrivateChat
	m := w.Join(req)
	w.all = append(w.all, m)
	return m
}

// settle drains all members until no event remains, and returns each member's events.
func (w *workshop) settle() map[*bridgetest.Member][]bridge.Event {
	got := map[*bridgetest.Member][]bridge.Event{}
	for again := true; again; {
		again = false
		synctest.Wait()
		for _, m := range w.all {
			events := m.Unread()
			got[m], again = append(got[m], events...), again || len(events) > 0
		}
	}
	return got
}

func (w *workshop) open(d time.Duration, red, blue []*bridgetest.Member) map[*bridgetest.Member][]bridge.Event {
	w.t.Helper()
	plan := func(g bridge.GroupID, name string, members []*bridgetest.Member) bridge.GroupPlan {
		p := bridge.GroupPlan{Group: bridge.Group{ID: g, Name: name}}
		for _, m := range members {
			p.Members = append(p.Members, id(m))
		}
		return p
	}
	w.mo.Does(bridge.OpenBreakouts{Duration: d, Groups: []bridge.GroupPlan{plan(w.red, "Red", red), plan(w.blue, "Blue", blue)}})
	return w.settle()
}

func members(all ...*bridgetest.Member) []*bridgetest.Member { return all }

// place describes what a member sees: its group, the other participants and the number of their streams.
func place(m *bridgetest.Member) string {
	var names []string
	for _, p := range m.View.Participants {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	streams := slices.DeleteFunc(slices.Clone(m.View.Publications), func(p bridge.Publication) bool { return p.Owner == m.View.Self.ID })
	return fmt.Sprintf("%s[%s]%d", m.View.Group.Name, strings.Join(names, " "), len(streams))
}

func eventsOf[E bridge.Event](events []bridge.Event) (found []E) {
	for _, e := range events {
		if e, ok := e.(E); ok {
			found = append(found, e)
		}
	}
	return found
}

// watch makes a member receive a stream, and returns a function that reports whether its packets are forwarded.
func (w *workshop) watch(m *bridgetest.Member, pub bridge.PublicationID) (flows func() bool) {
	p, err := m.Connect(ctx(w.t), bridge.PeerOptions{})
	expectCode(w.t, err, 0)
	expectCode(w.t, p.Send(pub, bridge.SendOptions{}), 0)
	return func() bool {
		wish, _ := w.Media.Peer(p.ID()).Wish(pub)
		return !wish.Silent && w.Media.Open(pub, bridge.Audio)
	}
}

func TestBreakoutsSplitAndRecall(t *testing.T) {
	inWorkshop(t, bridge.Spec{Settings: bridge.Settings{Title: "Class"}}, func(t *testing.T, w *workshop) {
		annHearsBob, moHearsAnn := w.watch(w.ann, w.bobCam), w.watch(w.mo, w.annCam)
		got := w.open(0, members(w.ann), members(w.bob))
		equal(t, "places", place(w.mo)+place(w.ann)+place(w.bob), "[]0Red[]0Blue[]0")
		equal(t, "packets between rooms", annHearsBob() || moHearsAnn(), false)
		equal(t, "Ann's camera is open", w.Media.Open(w.annCam, bridge.Video), true)
		equal(t, "room that Ann sees", string(w.ann.View.Room.ID)+w.ann.View.Room.Title, "roomClass")
		equal(t, "others elsewhere", len(w.ann.View.Elsewhere), 2)
		equal(t, "announcements of streams", len(eventsOf[bridge.Published](got[w.ann])), 0)
		expectCode(t, w.ann.Peers()[0].Send(w.bobCam, bridge.SendOptions{}), bridge.NotFound)
		expectCode(t, w.mo.Try(bridge.Say{ID: bridge.NewMessageID(), To: id(w.ann), Text: "x"}), bridge.NotFound)

		w.mo.Does(bridge.AssignGroup{Target: id(w.mo), Group: w.red})
		w.settle()
		equal(t, "the visitor", place(w.mo), "Red[Ann]1")
		w.ann.Says("for red")
		got = w.settle()
		equal(t, "chat", [2]int{len(eventsOf[bridge.Said](got[w.mo])), len(eventsOf[bridge.Said](got[w.bob]))}, [2]int{1, 0})

		w.mo.Does(bridge.Lock{On: true}, bridge.SetWaitingRoom{On: true}, bridge.CloseBreakouts{})
		w.settle()
		equal(t, "places", place(w.mo)+place(w.ann)+place(w.bob), "[Ann Bob]2[Bob Mo]1[Ann Mo]1")
		equal(t, "packets after the recall", annHearsBob() && moHearsAnn(), true)
		expectCode(t, w.mo.Try(bridge.CloseBreakouts{}), bridge.NotFound)
		time.Sleep(time.Minute) // in a synctest bubble
		equal(t, "rooms", len(w.Rooms()), 1)
	})
}

func TestBreakoutsAreReplacedAndExpire(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.open(0, members(w.ann), members(w.bob))
		w.red, w.blue = bridge.NewGroupID(), bridge.NewGroupID()
		w.open(time.Hour, nil, members(w.ann, w.bob))
		equal(t, "place", place(w.ann), "Blue[Bob]1")
		time.Sleep(time.Hour) // in a synctest bubble
		w.settle()
		equal(t, "place", place(w.ann), "[Bob Mo]1")
		equal(t, "expired", w.ann.View.Room.Breakouts.Expired, true)
	})
}

func TestRulesReachGroups(t *testing.T) {
	inWorkshop(t, bridge.Spec{Settings: bridge.Settings{Max: 3}}, func(t *testing.T, w *workshop) {
		w.mo.Does(bridge.Mute{Targets: []bridge.ParticipantID{id(w.ann)}, Force: true})
		w.open(0, members(w.ann, w.bob), nil)
		equal(t, "a forced mute is carried", w.bob.View.Publication(w.annCam).Audio, bridge.ForceMuted)
		expectCode(t, w.ann.Try(bridge.SetTrack{ID: w.annCam}), bridge.Forbidden)
		expectCode(t, w.ann.Try(bridge.CloseBreakouts{}), bridge.Forbidden)
		expectCode(t, w.ann.Try(bridge.AssignGroup{Target: id(w.ann), Group: w.blue}), bridge.Forbidden)
		_, err := w.Local.Join(ctx(t), bridge.JoinRequest{Room: w.ID})
		expectCode(t, err, bridge.RoomFull)
		_, err = w.Local.Join(ctx(t), bridge.JoinRequest{Room: w.ann.Room(), Parent: w.ID, Create: &bridge.Spec{}})
		expectCode(t, err, bridge.NotFound)

		w.mo.Does(bridge.Mute{Force: true}) // applies to the sender's room
		w.mo.Does(bridge.Mute{Targets: []bridge.ParticipantID{id(w.ann)}, Off: true}, bridge.AllowChat{})
		w.settle()
		equal(t, "Bob is audible", w.Media.Open(w.bobCam, bridge.Audio), true)
		w.ann.Does(bridge.SetTrack{ID: w.annCam})
		expectCode(t, w.ann.Try(bridge.Say{ID: bridge.NewMessageID(), Text: "x"}), bridge.NotSupported)
		w.mo.Does(bridge.SetRole{Target: id(w.bob), Role: bridge.Listener})
		w.bob.Does(bridge.Rename{Name: "Rob"})
		w.settle()
		equal(t, "after the demotion", place(w.ann), "Red[Rob]0")

		w.mo.Does(bridge.Kick{Target: id(w.ann), Ban: true})
		equal(t, "kicked", len(eventsOf[bridge.Kicked](w.settle()[w.ann])), 1)
		equal(t, "after the kick", place(w.bob), "Red[]0")
		_, err = w.Local.Join(ctx(t), bridge.JoinRequest{Room: w.ID, User: "ann", Shows: bridge.ShowsBreakouts, Group: w.red})
		expectCode(t, err, bridge.Banned)
		w.mo.Does(bridge.CloseRoom{})
		equal(t, "ended", len(eventsOf[bridge.Ended](w.settle()[w.bob])), 1)
		equal(t, "members", w.Stats().Participants, 0)
	})
}

func TestLiftedMuteLeavesTrackMutedInGroup(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.open(0, members(w.mo, w.ann), nil)
		ann := []bridge.ParticipantID{id(w.ann)}
		w.mo.Does(bridge.Mute{Targets: ann, Force: true}, bridge.Mute{Targets: ann, Off: true})
		w.settle()
		equal(t, "Ann's microphone", w.mo.View.Publication(w.annCam).Audio, bridge.Muted)
	})
}

func TestWaitingRoomReachesGroups(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.open(0, members(w.ann, w.bob), nil)
		w.mo.Does(bridge.SendToWaiting{Target: id(w.ann)})
		w.settle()
		equal(t, "without Ann", place(w.bob), "Red[]0")
		w.mo.Does(bridge.Admit{Target: id(w.ann), OK: true})
		w.ann.Does(bridge.Enter{})
		w.settle()
		equal(t, "admitted", place(w.ann), "Red[Bob]1")
	})
}

func TestUnmovableParticipantsStay(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		far := w.add(bridge.JoinRequest{Name: "Far", Kind: bridge.Federated, Grant: bridge.Grant{Role: bridge.Speaker}})
		w.mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{id(far)}}}})
		got := w.settle()
		equal(t, "notices", [2]int{len(eventsOf[bridge.MoveFailed](got[w.mo])), len(eventsOf[bridge.MoveFailed](got[w.ann]))}, [2]int{1, 0})
		equal(t, "place", place(w.mo), "[Ann Bob Far]2")
		expectCode(t, w.mo.Try(bridge.Transfer{Target: id(far), Room: "other"}), bridge.NotSupported)
	})
}

func TestGroupLimits(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.LimitGroups(2)
		expectCode(t, w.mo.Try(bridge.OpenBreakouts{Groups: make([]bridge.GroupPlan, 3)}), bridge.TooMany)
		expectCode(t, w.mo.Try(bridge.OpenBreakouts{}), bridge.BadRequest)
		equal(t, "counted", w.Stats().GroupsRefused, 1)
		w.Limit(1, 0)
		got := w.open(0, members(w.ann), nil)
		equal(t, "notices of a group that cannot open", len(eventsOf[bridge.MoveFailed](got[w.mo])), 1)
		equal(t, "place", place(w.ann), "[Bob Mo]1")
	})
}

func TestResumeReturnsToGroup(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.open(0, members(w.ann, w.bob), nil)
		w.all = members(w.mo, w.bob)
		token := w.ann.Detach(ctx(t), time.Minute)
		w.mo.Does(bridge.Mute{Targets: []bridge.ParticipantID{id(w.ann)}, Force: true})
		w.settle()
		equal(t, "audible while away", w.Media.Open(w.annCam, bridge.Audio), false)
		s, err := w.Resume(ctx(t), token)
		expectCode(t, err, 0)
		equal(t, "group", s.At.Group.ID, w.red)

		room, self, err := w.Release(s.Detach(ctx(t), time.Minute))
		expectCode(t, err, 0)
		again := w.add(bridge.JoinRequest{Room: room, ID: self, Again: true})
		w.settle()
		equal(t, "on another node", place(again)+place(w.bob), "Red[Bob]1Red[Ann]0")
	})
}

func TestSamePersonJoinsItsGroup(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		from := netip.MustParseAddr("192.0.2.1")
		guest := w.add(bridge.JoinRequest{Name: "Gus", Remote: from})
		w.open(0, members(w.ann), members(guest))
		w.ann.Leaves()
		for want, req := range map[string]bridge.JoinRequest{
			"Red":  {Name: "Ann", User: "ann"},
			"Blue": {Name: "Gus (screen)", Person: "Gus", Remote: from},
			"":     {Name: "Gustav", Remote: from},
		} {
			equal(t, req.Name, w.add(req).At.Group.Name, want)
		}
	})
}

func TestClientsThatMoveThemselves(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		req := bridge.JoinRequest{ID: bridge.NewParticipantID(), Name: "Web", Shows: bridge.ShowsBreakouts}
		web, idle := w.add(req), w.add(bridge.JoinRequest{Name: "Idle", Shows: bridge.ShowsBreakouts})
		w.mo.Does(bridge.SetRole{Target: req.ID, Role: bridge.Listener}, bridge.Lock{On: true}, bridge.SetWaitingRoom{On: true})
		w.open(0, members(web, idle), members(w.ann))
		equal(t, "during the countdown", place(web), "[Bob Idle Mo]1")

		req.Group = bridge.NewGroupID()
		req.Room = w.ID
		_, err := w.Local.Join(ctx(t), req)
		expectCode(t, err, bridge.NotFound)
		req.Group = w.blue
		web = w.add(req)
		equal(t, "joins in the main room", len(eventsOf[bridge.Joined](w.settle()[w.mo])), 0)
		equal(t, "role", web.View.Self.Role, bridge.Listener)

		time.Sleep(bridge.SelfMoveTimeout - time.Second) // in a synctest bubble
		w.settle()
		equal(t, "before the timeout", idle.View.Group.Name, "")
		bridgetest.ExpectEvent[bridge.SessionMoved](idle, nil)
		w.settle()
		equal(t, "after the timeout", place(idle)+place(web), "Red[]0Blue[Ann]1")
	})
}

func TestLargeRecallIsSpread(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		const crowd = 100
		for range crowd {
			w.add(bridge.JoinRequest{})
		}
		w.open(0, w.all[3:], nil)
		time.Sleep(2 * time.Second) // in a synctest bubble
		w.settle()
		equal(t, "in the group", len(w.mo.View.Elsewhere), crowd)
		w.mo.Does(bridge.CloseBreakouts{})
		w.settle()
		time.Sleep(time.Second) // in a synctest bubble
		w.settle()
		if n := len(w.mo.View.Elsewhere); n < crowd/10 || n > crowd*9/10 {
			t.Errorf("%d of %d are still in the group after half the time", n, crowd)
		}
		time.Sleep(time.Second) // in a synctest bubble
		w.settle()
		equal(t, "left in the group", len(w.mo.View.Elsewhere), 0)
	})
}

func TestMessageBreakouts(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		expectNotice := func(want string) {
			t.Helper()
			for m, events := range w.settle() {
				got := ""
				for _, e := range events {
					if d, ok := e.(bridge.Data); ok && d.Topic == bridge.TopicNotice {
						got += catalog.English().Format(d.AsNotice())
					}
				}
				equal(t, "the notice of "+m.At.Self.Name, got, want)
			}
		}
		expectCode(t, w.mo.Try(bridge.MessageBreakouts{Text: "early"}), bridge.NotFound)
		w.open(0, members(w.ann), members(w.bob))
		expectCode(t, w.ann.Try(bridge.MessageBreakouts{Text: "hi"}), bridge.Forbidden)
		for _, text := range []string{" \n", "\xff", strings.Repeat("x", bridge.MaxBreakoutMessage+1)} {
			expectCode(t, w.mo.Try(bridge.MessageBreakouts{Text: text}), bridge.BadRequest)
		}
		w.ann.Says("/broadcast not a moderator")
		expectCode(t, w.Service().Try(bridge.MessageBreakouts{Text: "for a user", FromChat: true}), bridge.Forbidden)
		w.mo.Does(bridge.Send{Topic: bridge.TopicNotice, Data: []byte("only for the main room")})
		expectNotice("")
		w.mo.Does(bridge.MessageBreakouts{Text: "two\nminutes", Name: "Ann"})
		expectNotice("Mo to all rooms: two minutes")

		w.mo.Does(bridge.AssignGroup{Target: id(w.mo), Group: w.red})
		w.settle()
		w.mo.Does(bridge.Say{ID: bridge.NewMessageID(), To: id(w.ann), Text: "/broadcast private"})
		w.mo.Unread()
		w.mo.Says("/broadcast from Red")
		expectNotice("Mo to all rooms: from Red")
		w.mo.Says("/broadcast " + strings.Repeat("ü", 600))
		expectNotice("Mo to all rooms: " + strings.Repeat("ü", 498) + "…")
	})
}
