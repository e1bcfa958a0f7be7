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

func guestAt(name, addr string) bridge.JoinRequest {
	return bridge.JoinRequest{Room: "room", Name: name, Dialect: "test", Kind: bridge.Guest, Remote: netip.MustParseAddr(addr)}
}

func userAt(name, addr string) bridge.JoinRequest {
	req := guestAt(name, addr)
	req.User, req.Kind = bridge.UserID("test:"+name), bridge.Person
	return req
}

func asService() bridge.JoinRequest {
	return bridge.JoinRequest{Room: "room", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}}
}

func mustJoin(t *testing.T, l *bridge.Local, req bridge.JoinRequest) *bridge.Session {
	t.Helper()
	s, err := l.Join(t.Context(), req)
	expectCode(t, err, 0)
	return s
}

func joinError(t *testing.T, l *bridge.Local, req bridge.JoinRequest) error {
	_, err := l.Join(t.Context(), req)
	return err
}

// forceMuted publishes audio from a source and reports whether the room mutes it.
func forceMuted(t *testing.T, s *bridge.Session, src bridge.Source) bool {
	t.Helper()
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Source: src, Audio: bridge.Live}
	expectCode(t, s.Do(t.Context(), bridge.Publish{Publication: pub}), 0)
	return bridge.CodeOf(s.Do(t.Context(), bridge.SetTrack{ID: pub.ID, Track: bridge.Audio})) == bridge.Forbidden
}

func forceMute(s *bridge.Session) bridge.Mute {
	return bridge.Mute{Targets: []bridge.ParticipantID{s.At.Self.ID}, Force: true}
}

func TestForcedMuteFollowsTheParticipant(t *testing.T) {
	const home, office = "192.0.2.1", "192.0.2.2"
	for name, c := range map[string]struct {
		muted, next bridge.JoinRequest
		stays, want bool
	}{
		"user rejoins from another address":   {muted: userAt("ann", home), next: userAt("ann", office), want: true},
		"user opens a second session":         {muted: userAt("ann", home), next: userAt("ann", office), stays: true, want: true},
		"user rejoins as a guest":             {muted: withName(userAt("ann", home), "Ann"), next: guestAt("Ann", home), want: true},
		"the next guest has another name":     {muted: guestAt("Ann", home), next: guestAt("Eve", home)},
		"guest opens a second session":        {muted: guestAt("Ann", home), next: guestAt("Ann", home), stays: true, want: true},
		"colleague joins beside the guest":    {muted: guestAt("Ann", office), next: guestAt("Ben", office), stays: true},
		"other user joins from the address":   {muted: guestAt("Ann", office), next: userAt("ben", office)},
		"namesake joins from another address": {muted: guestAt("Ann", office), next: guestAt("Ann", home)},
	} {
		t.Run(name, func(t *testing.T) {
			r := bridgetest.NewRoom(t, bridge.Spec{})
			muted := mustJoin(t, r.Local, c.muted)
			r.Service().Does(forceMute(muted))
			if !c.stays {
				expectCode(t, muted.Leave(t.Context(), bridge.ByWish), 0)
			}
			equal(t, "force-muted", forceMuted(t, mustJoin(t, r.Local, c.next), bridge.Camera), c.want)
		})
	}
}

func TestForcedMuteEnds(t *testing.T) {
	for name, end := range map[string]func(*bridgetest.Member){
		"lifted for all":     func(m *bridgetest.Member) { m.Does(bridge.Mute{Off: true}) },
		"after a long pause": func(*bridgetest.Member) { after(bridge.DefaultEmptyTimeout + time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bridgetest.NewRoom(t, bridge.Spec{Keep: true})
				ann, host := mustJoin(t, r.Local, userAt("ann", "192.0.2.1")), r.Service()
				host.Does(forceMute(ann))
				expectCode(t, ann.Leave(t.Context(), bridge.ByWish), 0)
				end(host)
				equal(t, "force-muted", forceMuted(t, mustJoin(t, r.Local, userAt("ann", "192.0.2.1")), bridge.Camera), false)
			})
		})
	}
}

func TestForcedMuteCoversScreenAudio(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	shared := c.ann.Shares(bridge.Screen)
	screenAudio := func() bridge.TrackState {
		c.bob.Unread()
		return c.bob.View.Publication(shared).Audio
	}
	mute := forceMute(c.ann.Session)
	c.mo.Does(mute, bridge.Mute{Targets: mute.Targets, Source: bridge.Screen, Off: true})
	equal(t, "audio of the shared screen", screenAudio(), bridge.ForceMuted)
	equal(t, "audio of a new screen is force-muted", forceMuted(t, c.ann.Session, bridge.Screen), true)
	c.mo.Does(bridge.Mute{Targets: mute.Targets, Off: true})
	equal(t, "audio after lifting", screenAudio(), bridge.Muted)
}

func TestAudience(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	restrict := func(a *bridge.Audience) {
		c.ann.Does(bridge.Publish{Publication: bridge.Publication{ID: c.cam, Audio: bridge.Live, Video: bridge.Live, Audience: a}})
		c.bob.Unread()
	}
	expectWish := func(when string, p *bridgetest.Peer, want bridge.LayerWish) {
		t.Helper()
		got, _ := p.Wish(c.cam)
		equal(t, when, fmt.Sprint(got), fmt.Sprint(want))
	}
	restrict(&bridge.Audience{Audio: []bridge.ParticipantID{id(c.bob)}})
	expectWish("only audio is allowed", c.downF, bridge.LayerWish{NoMore: true})
	expectCode(t, c.down.Prefer(c.cam, bridge.LayerWish{RID: "h"}), 0)
	expectWish("the dialect asks for video", c.downF, bridge.LayerWish{RID: "h", NoMore: true})

	late, err := c.Enter("Late", bridge.Moderator).Connect(t.Context(), bridge.PeerOptions{})
	expectCode(t, err, 0)
	expectCode(t, late.Send(c.cam, bridge.SendOptions{}), 0)
	expectWish("a late joiner", c.Media.Peer(late.ID()), bridge.LayerWish{NoMore: true, Silent: true})

	restrict(nil)
	expectWish("the restriction is lifted", c.downF, bridge.LayerWish{RID: "h"})
}

// memoryCheckpoints implements bridge.Checkpoints for one room.
type memoryCheckpoints struct {
	bridge.Checkpoints // a single node calls only Read and Replace

	mu      sync.Mutex
	saved   bridge.RoomRecord
	expires time.Time
	err     error
}

func (m *memoryCheckpoints) Replace(_ context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	if isGroupRoom(room) {
		return 0, errNoGroups
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if rec.Epoch != m.saved.Epoch {
		return 0, bridge.Errorf(bridge.Moved, "stale epoch")
	}
	if rec.Epoch++; m.err == nil {
		m.saved, m.expires = rec, expires
	}
	return rec.Epoch, m.err
}

func (m *memoryCheckpoints) Read(_ context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	if isGroupRoom(room) {
		return bridge.RoomRecord{}, errNoGroups
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !time.Now().Before(m.expires) {
		m.saved.Checkpoint = nil
	}
	return m.saved, m.err
}

// The store has one record, so breakout groups work as in an outage.
var errNoGroups = bridge.Errorf(bridge.Unavailable, "no record")

func isGroupRoom(room bridge.RoomID) bool { return strings.HasPrefix(string(room), "breakout*") }

func (m *memoryCheckpoints) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = err
}

// afterCrash returns a store with the current content, which the crashed node cannot change.
func (m *memoryCheckpoints) afterCrash() *memoryCheckpoints {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &memoryCheckpoints{saved: m.saved, expires: m.expires}
}

func startRoom(t *testing.T, store *memoryCheckpoints, keep bool) *bridge.Local {
	t.Helper()
	l := newLocal(t, bridge.LocalConfig{Checkpoints: store})
	expectCode(t, l.Create(t.Context(), bridge.Spec{ID: "room", Keep: keep}), 0)
	return l
}

// moderate bans Eve, force-mutes Ann and locks the room.
func moderate(t *testing.T, l *bridge.Local) (host, ann *bridge.Session) {
	t.Helper()
	host, ann = mustJoin(t, l, asService()), mustJoin(t, l, guestAt("Ann", "192.0.2.1"))
	eve := mustJoin(t, l, userAt("eve", "192.0.2.9"))
	for _, c := range []bridge.Command{bridge.Kick{Target: eve.At.Self.ID, Ban: true}, forceMute(ann), bridge.Lock{On: true}} {
		expectCode(t, host.Do(t.Context(), c), 0)
	}
	return host, ann
}

func TestModerationSurvivesTheNode(t *testing.T) {
	for name, stop := range map[string]func(t *testing.T, l *bridge.Local, ann *bridge.Session){
		"crash":                      func(*testing.T, *bridge.Local, *bridge.Session) {},
		"crash after a long meeting": func(*testing.T, *bridge.Local, *bridge.Session) { after(3 * time.Hour) },
		"shutdown": func(t *testing.T, l *bridge.Local, ann *bridge.Session) {
			expectCode(t, ann.Leave(t.Context(), bridge.ByShutdown), 0)
			expectCode(t, l.Close(t.Context()), 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &memoryCheckpoints{}
				l := startRoom(t, store, false)
				_, ann := moderate(t, l)
				stop(t, l, ann)

				l = startRoom(t, store.afterCrash(), false)
				expectCode(t, joinError(t, l, userAt("eve", "192.0.2.8")), bridge.Banned)
				expectCode(t, joinError(t, l, guestAt("Ben", "192.0.2.1")), bridge.RoomLocked)
				ann = mustJoin(t, l, guestAt("Ann", "192.0.2.1"))
				equal(t, "force-muted", forceMuted(t, ann, bridge.Camera), true)
				expectCode(t, joinError(t, l, guestAt("Ann", "192.0.2.1")), bridge.RoomLocked)
				expectCode(t, ann.Leave(t.Context(), bridge.ByWish), 0)
				mustJoin(t, l, guestAt("Ben", "192.0.2.2"))
			})
		})
	}
}

func TestKeptRoomRetainsOnlyBans(t *testing.T) {
	for name, outage := range map[string]time.Duration{"short outage": time.Minute, "long outage": 48 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &memoryCheckpoints{}
				moderate(t, startRoom(t, store, true))
				store = store.afterCrash()
				after(outage)
				l := startRoom(t, store, true)
				after(time.Hour)
				equal(t, "force-muted", forceMuted(t, mustJoin(t, l, guestAt("Ann", "192.0.2.1")), bridge.Camera), false)
				mustJoin(t, l, guestAt("Ben", "192.0.2.2"))
				expectCode(t, joinError(t, l, userAt("eve", "192.0.2.9")), bridge.Banned)

				expectCode(t, mustJoin(t, l, asService()).Do(t.Context(), bridge.LiftBans{}), 0)
				mustJoin(t, startRoom(t, store.afterCrash(), true), userAt("eve", "192.0.2.9"))
			})
		})
	}
}

func TestCheckpointEndsWithTheRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startRoom(t, &memoryCheckpoints{}, false)
		host, _ := moderate(t, l)
		expectCode(t, host.Do(t.Context(), bridge.CloseRoom{}), 0)
		expectCode(t, l.Create(t.Context(), bridge.Spec{ID: "room"}), 0)
		mustJoin(t, l, userAt("eve", "192.0.2.9"))
	})
}

func TestCheckpointIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &memoryCheckpoints{}
		l := startRoom(t, store, false)
		store.fail(bridge.Errorf(bridge.Unavailable, "the database is down"))
		moderate(t, l)
		expectCode(t, l.Create(t.Context(), bridge.Spec{ID: "other"}), bridge.Unavailable)
		probe := asService()
		probe.Room, probe.Create = "liveness probe", &bridge.Spec{}
		mustJoin(t, l, probe)
		equal(t, "failures are counted", l.Stats().Unsaved > 0, true)
		store.fail(nil)
		after(time.Minute)
		expectCode(t, joinError(t, startRoom(t, store.afterCrash(), false), userAt("eve", "192.0.2.9")), bridge.Banned)
	})
}

func TestPublicAndClosedRoomsDoNotMerge(t *testing.T) {
	public, closed := bridge.Spec{Creator: bridge.Creator{Client: true}}, bridge.Spec{Invited: true}
	for name, c := range map[string]struct {
		older, younger bridge.Spec
		merges         bool
	}{
		"strangers into a closed room":     {older: closed, younger: public},
		"invited users into a public room": {older: public, younger: closed},
		"two public rooms":                 {older: public, younger: public, merges: true},
	} {
		t.Run(name, func(t *testing.T) {
			older, younger := bridgetest.NewRoom(t, c.older), bridgetest.NewRoom(t, c.younger)
			younger.Join(bridge.JoinRequest{Name: "Ann", Grant: bridge.Grant{Kind: bridge.GrantInvitation}})
			was, err := younger.HandOver(t.Context(), younger.ID)
			expectCode(t, err, 0)
			out := bridge.NewOutbox(16, nil)
			state, links, err := older.ClaimMembers(t.Context(), older.ID, claimsOf(was), []*bridge.Outbox{out}, &was, nil)
			expectCode(t, err, 0)
			if accepted := links[0] != nil; accepted != c.merges || (len(state.Members) == 1) != c.merges {
				t.Errorf("claim accepted: %t; the room has %d members", accepted, len(state.Members))
			}
		})
	}
}
