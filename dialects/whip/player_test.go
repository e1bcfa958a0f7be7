package whip_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/dialects/whip"
)

// audience is the key "Foyer" in a world whose moderator shares a camera.
type audience struct {
	world
	secret  string
	camera  bridge.PublicationID
	players []*bridgetest.Peer
	urls    []string
}

func withAudience(t *testing.T, f func(*testing.T, *audience)) {
	inWorldWith(t, func(o *whip.Options) { o.MaxSessions, o.MaxKeys, o.Env.Dev = 100, 10, true }, func(t *testing.T, w world) {
		a := &audience{world: w, secret: w.key(persist.StreamKey{Name: "Foyer", Play: true})}
		a.camera = w.moderator.Share(bridge.Camera, bridge.Live, bridge.Live)
		f(t, a)
	})
}

func (a *audience) try(status int) *httptest.ResponseRecorder {
	a.T.Helper()
	return a.post(status, "/whep/demo", a.secret, offer("recvonly"))
}

func (a *audience) add(players int) {
	a.T.Helper()
	for range players {
		res := a.try(201)
		a.players, a.urls = append(a.players, a.PeerOf(res.Body.String())), append(a.urls, res.Header().Get("Location"))
	}
}

// dropFirst ends the oldest session.
func (a *audience) dropFirst() {
	a.request(200, "DELETE", a.urls[0], "")
	a.players, a.urls = a.players[1:], a.urls[1:]
}

// entry returns the ID of the first entry, in any room of the meeting or waiting.
func (w world) entry() bridge.ParticipantID {
	w.T.Helper()
	at := w.room()
	for _, p := range slices.Concat(at.Participants, at.Elsewhere, at.Knocking) {
		if p.Players > 0 {
			return p.ID
		}
	}
	w.T.Fatal("the room has no players")
	return bridge.ParticipantID{}
}

// expectRoom checks the names inside, in breakout groups and in the waiting room, after the numbers have settled.
func (a *audience) expectRoom(want string) {
	a.T.Helper()
	time.Sleep(5 * time.Second) // virtual time
	at := a.room()
	if got := fmt.Sprint(names(at.Participants), names(at.Elsewhere), names(at.Knocking)); got != want || len(at.Hidden) > 0 {
		a.T.Errorf("the room has %s and %d hidden clients, want %s", got, len(at.Hidden), want)
	}
}

func names(all []bridge.Participant) (list []string) {
	for _, p := range all {
		list = append(list, p.Name)
	}
	return list
}

func (a *audience) expectFeeds(t *testing.T, what string, want ...bridge.PublicationID) {
	t.Helper()
	for _, player := range a.players {
		expectFeed(t, what, player, want...)
	}
}

func (a *audience) expectEnded() {
	a.T.Helper()
	synctest.Wait()
	isOpen := func(p *bridgetest.Peer) bool { return !p.Closed() }
	if n := a.service.Stats().Sessions; n != 0 || slices.ContainsFunc(a.players, isOpen) {
		a.T.Errorf("players are still connected; the node has %d sessions", n)
	}
	a.players, a.urls = nil, nil
}

// expectEvents checks the moderator's events about participants since the last call.
func (a *audience) expectEvents(want ...string) {
	a.T.Helper()
	var got []string
	for _, e := range a.moderator.Events() {
		switch e := e.(type) {
		case bridge.Joined:
			got = append(got, "joined "+e.P.Name)
		case bridge.Changed:
			got = append(got, "changed "+e.P.Name)
		case bridge.Left:
			got = append(got, "left "+e.P.Name)
		case bridge.Knocked:
			got = append(got, fmt.Sprint("waits ", !e.Gone, " ", e.P.Name))
		case bridge.MoveFailed:
			got = append(got, "stays "+e.Name)
		}
	}
	if !slices.Equal(got, want) {
		a.T.Errorf("the moderator has received %q, want %q", got, want)
	}
}

func TestPlayersAreOneParticipant(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.add(20)
		a.expectEvents("joined Foyer (1)")
		a.expectRoom("[Mo Foyer (20)] [] []")
		a.expectEvents("changed Foyer (20)")
		if at := a.room(); at.Room.Members != 2 || at.Participants[1].Players != 20 || at.Participants[1].Remote.IsValid() {
			t.Errorf("%d members, and the entry is %+v", at.Room.Members, at.Participants[1])
		}
		if a.players[0].Config.Owner == a.players[1].Config.Owner {
			t.Error("two players share a bandwidth budget")
		}
		a.dropFirst()
		a.expectRoom("[Mo Foyer (19)] [] []")
		a.expectEvents("changed Foyer (19)")
		a.expectFeeds(t, "after the first player has left", a.camera)

		a.moderator.Must(bridge.Amend{Target: a.entry(), Name: "Hall"})
		a.expectRoom("[Mo Hall (19)] [] []")
		a.moderator.Events()
		for len(a.players) > 0 {
			a.dropFirst()
		}
		a.expectEvents("left Hall (19)")
		if gone := a.room().Gone; len(gone) != 1 || a.endedCalls.Load() != 1 {
			t.Errorf("%d departed participants and %d calls for the history", len(gone), a.endedCalls.Load())
		}
	})
}

func TestNumberOfPlayersIsAnnouncedDuringChurn(t *testing.T) {
	withAudience(t, func(_ *testing.T, a *audience) {
		a.add(1)
		a.moderator.Events()
		for range 22 {
			time.Sleep(1400 * time.Millisecond) // virtual time
			a.add(1)
		}
		a.expectEvents("changed Foyer (22)")
	})
}

func TestEachKeyHasAnEntry(t *testing.T) {
	withAudience(t, func(_ *testing.T, a *audience) {
		a.add(2)
		a.connect("/whep/demo", a.key(persist.StreamKey{Play: true}), "recvonly")
		guest := a.connect("/whep/demo?name=Web", "", "recvonly")
		a.connect("/whep/demo?name=Other", "", "recvonly")
		a.expectRoom("[Mo Foyer (2) Viewer (1) Web (2)] [] []")

		a.moderator.Must(bridge.Kick{Target: a.room().Participants[3].ID, Ban: true})
		a.post(403, "/whep/demo", "", offer("recvonly"))
		a.add(1)
		if a.expectRoom("[Mo Foyer (3) Viewer (1)] [] []"); !guest.Closed() {
			a.T.Error("a player without a key outlives its entry")
		}
	})
}

func TestEntryCountsOnceTowardsTheMaximum(t *testing.T) {
	withAudience(t, func(_ *testing.T, a *audience) {
		a.moderator.Must(bridge.SetMax{Max: 2})
		a.add(5)
		a.post(403, "/whep/demo", a.key(persist.StreamKey{Play: true}), offer("recvonly"))
		a.expectRoom("[Mo Foyer (5)] [] []")
	})
}

func TestOneAdmissionCoversTheKey(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.moderator.Must(bridge.SetWaitingRoom{On: true})
		a.add(3)
		a.expectEvents("waits true Foyer (1)")
		a.expectRoom("[Mo] [] [Foyer (3)]")
		a.expectFeeds(t, "in the waiting room")
		a.moderator.Events()

		a.moderator.Must(bridge.Admit{Target: a.entry(), OK: true})
		a.expectEvents("waits false Foyer (3)", "joined Foyer (3)")
		a.add(1)
		a.expectFeeds(t, "after the admission", a.camera)
		for len(a.players) > 0 {
			a.dropFirst()
		}
		a.add(2)
		a.expectFeeds(t, "after all players have reconnected", a.camera)

		a.moderator.Must(bridge.SendToWaiting{Target: a.entry()})
		a.expectEnded()
		a.add(2)
		a.expectRoom("[Mo] [] [Foyer (2)]")
		a.expectFeeds(t, "sent back")
		a.moderator.Must(bridge.Admit{Target: a.entry()})
		a.expectEnded()
	})
}

func TestAdmittedPlayersOfAFullRoomEnd(t *testing.T) {
	withAudience(t, func(_ *testing.T, a *audience) {
		a.moderator.Must(bridge.SetWaitingRoom{On: true})
		a.moderator.Must(bridge.SetMax{Max: 1})
		a.add(2)
		a.moderator.Must(bridge.Admit{Target: a.entry(), OK: true})
		a.expectEnded()
		a.expectRoom("[Mo] [] []")
	})
}

func TestLockRefusesNewPlayers(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.add(3)
		a.moderator.Must(bridge.Lock{On: true})
		a.try(403)
		a.expectFeeds(t, "in a locked room", a.camera)

		for _, s := range a.Rooms.Locals()[0].Sessions() { // as in a drain
			if s.Dialect == whip.Name {
				check(t, s.Dismiss(t.Context()))
			}
		}
		a.expectEnded()
		a.add(3)
		a.try(403)
	})
}

func TestRemovingTheEntryEndsItsPlayers(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.add(3)
		a.moderator.Must(bridge.Kick{Target: a.entry()})
		a.expectEnded()
		a.add(3)
		a.expectFeeds(t, "after a kick", a.camera)
		a.moderator.Must(bridge.Kick{Target: a.entry(), Ban: true})
		a.expectEnded()
		a.try(403)

		check(t, bridge.RunCommands(t.Context(), a.Rooms, "demo", "admin", bridge.LiftBans{}))
		a.add(3)
		k, err := a.service.Keys().Find(t.Context(), bridge.Secret(a.secret))
		check(t, err)
		check(t, a.service.Keys().Delete(t.Context(), k.ID))
		a.expectEnded()
		a.try(401)
		a.expectRoom("[Mo] [] []")
	})
}

func TestPlayersHaveTheRightsOfTheirEntry(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.add(2)
		a.moderator.Must(bridge.Permit{Target: a.entry(), Remove: bridge.Subscribing})
		a.add(1)
		a.expectFeeds(t, "without the permission")
		a.moderator.Must(bridge.Permit{Target: a.entry(), Add: bridge.Subscribing})
		a.expectFeeds(t, "with the permission", a.camera)

		pub := bridge.Publication{ID: a.camera, Audio: bridge.Live, Video: bridge.Live, Except: []bridge.ParticipantID{a.entry()}}
		a.moderator.Must(bridge.Publish{Publication: pub})
		a.add(1)
		a.expectFeeds(t, "not admitted by the owner's server")
	})
}

func TestPlayersSeeOnlyTheRemoteParticipantsThatListThem(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.moderator.Must(bridge.Unpublish{ID: a.camera})
		a.add(2)
		remote := a.Join(bridge.JoinRequest{
			Room: "demo", Kind: bridge.Federated, Grant: bridge.Grant{Role: bridge.Speaker},
			Attrs: map[string]string{bridge.AttrViewers: bridge.EncodeViewers(nil)},
		})
		camera := remote.Share(bridge.Camera, bridge.Live, bridge.Live)
		a.expectFeeds(t, "not listed")
		remote.Must(bridge.SetAttrs{Attrs: map[string]string{bridge.AttrViewers: bridge.EncodeViewers([]string{"~" + a.entry().String()})}})
		a.expectFeeds(t, "listed", camera)
	})
}

func TestPlayersMoveTogether(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		a.add(3)
		ann := a.Join(bridge.JoinRequest{Room: "demo", Name: "Ann"})
		a.moderator.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{ann.At.Self.ID, a.entry()}}}})
		ann.Events()
		inGroup := ann.Share(bridge.Camera, bridge.Live, bridge.Live)
		a.add(1)
		a.expectRoom("[Mo] [Foyer (4) Ann] []")
		a.expectFeeds(t, "in a group", inGroup)
		ann.Events()
		if seen := fmt.Sprint(ann.Seen); !strings.Contains(seen, "Foyer (4)") {
			t.Errorf("the group does not see its players: %s", seen)
		}
		a.moderator.Must(bridge.Permit{Target: a.entry(), Remove: bridge.Subscribing})
		a.expectFeeds(t, "in a group, without the permission")
		a.moderator.Must(bridge.Permit{Target: a.entry(), Add: bridge.Subscribing})
		check(t, ann.Leave(t.Context(), bridge.ByWish))
		a.moderator.Must(bridge.CloseBreakouts{})
		a.expectRoom("[Mo Foyer (4)] [] []")
		a.expectFeeds(t, "back in the main room", a.camera)

		host := a.Join(bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}})
		other := host.Share(bridge.Camera, bridge.Live, bridge.Live)
		host.Must(bridge.Lock{On: true})
		a.moderator.Events()
		a.moderator.Must(bridge.Transfer{Target: a.entry(), Room: "other"})
		a.expectEvents("stays Foyer (4)")
		host.Must(bridge.Lock{})
		a.moderator.Must(bridge.Transfer{Target: a.entry(), Room: "other"})
		a.expectEvents("left Foyer (4)")
		a.expectFeeds(t, "in another room", other)
	})
}

func TestHallDoesNotReceiveItself(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		secret := a.key(persist.StreamKey{Source: bridge.Screen})
		encoder, err := a.service.Keys().Find(t.Context(), bridge.Secret(secret))
		check(t, err)
		a.connect("/whip/demo", secret, "sendonly")
		projector := a.connect("/whep/demo", a.key(persist.StreamKey{Play: true, PairedWith: encoder.ID}), "recvonly")
		expectFeed(t, "beside its encoder", projector, a.camera)

		hall := a.connect("/whip/demo", secret, "sendonly").Receives()[0]
		expectFeed(t, "after the encoder has reconnected", projector, a.camera)
		a.add(1)
		if !slices.Contains(a.players[0].Mixed(), hall) || a.players[0].Shown() != hall {
			t.Error("the player of another key does not receive the hall")
		}
	})
}
