package bridgetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// Stage is the deployment on which Crowd runs.
type Stage struct {
	Host   bridge.Host          // through which clients join
	Owner  func() *bridge.Local // the Local that runs the room
	Counts func() bridge.Stats  // the combined metrics of both
	// Disturb, if not nil, is called occasionally to inject a fault. After three seconds, no effect of it may be
	// visible.
	Disturb func()
}

// Seeds returns the number of random runs for a test: DRAGOMAN_SEEDS if it is set, otherwise usual, or a tenth of
// that with -short.
func Seeds(usual int) int {
	if n, err := strconv.Atoi(os.Getenv("DRAGOMAN_SEEDS")); err == nil {
		return n
	}
	if testing.Short() {
		return max(1, usual/10)
	}
	return usual
}

// Crowd performs the given number of random client actions in a room, and checks these invariants:
//   - Each client's view, built from its events, equals a fresh snapshot.
//   - The media engine's state matches the room's.
//   - No participant has more permissions than were granted.
//   - No state remains at the end.
//
// It must run in a synctest bubble. The room is created on the Stage that open returns.
func Crowd(t testing.TB, seed uint64, steps int, open func(bridge.LocalConfig) Stage) {
	t.Helper()
	c := newCrowd(t, seed, open)
	for range steps {
		if c.stage.Disturb != nil && c.IntN(40) == 0 {
			c.stage.Disturb()
		}
		c.step()
	}
	c.check()
	c.leave()
}

// crowd is a room with clients that act randomly.
type crowd struct {
	*rand.Rand
	t       testing.TB
	stage   Stage
	media   *Media
	spec    bridge.Spec
	service *actor
	actors  []*actor
	hidden  map[bridge.ParticipantID]bool
	grants  map[bridge.ParticipantID]bridge.JoinRequest
	ids     []bridge.ParticipantID // of all participants that ever joined
	pubs    []bridge.PublicationID // all ids that were ever generated
	away    []*actor               // oldest first, so that a seed determines the order
}

// actor is one client of a crowd.
type actor struct {
	*bridge.Session
	otherRooms bridge.OtherRooms
	view       *View
	token      bridge.ResumeToken
	pubs       []bridge.PublicationID // the ids that it generated; no other actor knows them before they are published
}

func newCrowd(t testing.TB, seed uint64, open func(bridge.LocalConfig) Stage) *crowd {
	c := &crowd{
		Rand: rand.New(rand.NewPCG(seed, 1)), t: t, media: &Media{},
		hidden: map[bridge.ParticipantID]bool{}, grants: map[bridge.ParticipantID]bridge.JoinRequest{},
		ids:  []bridge.ParticipantID{bridge.NewParticipantID()},
		pubs: []bridge.PublicationID{bridge.NewPublicationID()},
	}
	c.stage = open(bridge.LocalConfig{Media: c.media, Outbox: 8 + c.IntN(200), Mailbox: 1 + c.IntN(9)})
	c.spec = bridge.Spec{
		ID: "r", Keep: true,
		Settings: bridge.Settings{
			KeepChat: c.IntN(4), WaitingRoom: c.IntN(2) == 0, Max: c.IntN(3) * 6, NoHands: c.IntN(4) == 0,
			Default: bridge.Role(c.IntN(4)), Limit: 100 * time.Hour,
		},
	}
	if err := c.stage.Host.Create(t.Context(), c.spec); err != nil {
		t.Fatal(err)
	}
	c.joinService()
	return c
}

// joinService joins the room's moderating service, which takes no random actions.
func (c *crowd) joinService() {
	c.service = c.drop(c.join(bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}, Shows: bridge.ShowsPrivateChat}))
}

func (c *crowd) join(req bridge.JoinRequest) *actor {
	req.Room = "r"
	s, err := c.stage.Host.Join(c.t.Context(), req)
	if err != nil {
		switch bridge.CodeOf(err) {
		case bridge.Banned, bridge.Forbidden, bridge.RoomLocked, bridge.RoomFull, bridge.WrongSecret, bridge.Unauthenticated:
			return nil
		case bridge.NotFound:
			if !req.Group.IsZero() {
				return nil
			}
		}
		c.t.Fatalf("join: %v", err)
	}
	id := s.At.Self.ID
	c.ids = append(c.ids, id)
	c.grants[id] = req
	c.hidden[id] = c.hidden[id] || req.Kind.Hidden()
	h := &actor{Session: s}
	if len(c.ids)%2 == 0 {
		h.otherRooms = bridge.OtherRoomsIfManaging
	}
	c.resetView(h)
	c.actors = append(c.actors, h)
	return h
}

// resetView starts a view from the session's snapshot.
func (c *crowd) resetView(h *actor) {
	h.SelectOtherRooms(h.otherRooms)
	h.view = NewView(h.At)
	h.view.Publications = append(h.view.Publications, h.Published()...)
	h.view.KeepChat = c.spec.KeepChat
	h.view.Hidden = func(id bridge.ParticipantID) bool { return c.hidden[id] }
}

func pick[T any](c *crowd, from []T) T { return from[c.IntN(len(from))] }

// step performs one random action.
func (c *crowd) step() {
	switch n := c.IntN(100); {
	case n < 10 || len(c.actors) == 0:
		c.joinRandom()
	case n < 13:
		_ = c.drop(pick(c, c.actors)).Leave(c.t.Context(), bridge.ByWish)
	case n < 16:
		h := c.drop(pick(c, c.actors))
		if h.token = h.Detach(c.t.Context(), time.Duration(1+c.IntN(60))*time.Second); h.token != "" {
			c.away = append(c.away, h)
		}
	case n < 20:
		c.resumeOne()
	case n < 23:
		<-time.After(time.Duration(c.IntN(20)) * time.Second)
	case n < 45:
		c.read(pick(c, c.actors))
	case n < 47:
		c.check()
	case n < 55:
		c.connect(pick(c, c.actors))
	case n < 60:
		_ = c.service.Do(c.t.Context(), pick(c, c.serviceCommands())) // may be refused
	default:
		h := pick(c, c.actors)
		err := h.Do(c.t.Context(), c.command(h))
		if code := bridge.CodeOf(err); code == bridge.Internal || code == bridge.Unavailable {
			c.t.Fatalf("command: %v", err)
		}
	}
}

func (c *crowd) joinRandom() {
	req := bridge.JoinRequest{
		Name: fmt.Sprint(c.IntN(1000)), Kind: pick(c, []bridge.Kind{0, 0, 0, 0, 1, 2, 3, 4, 5}),
		Dialect: pick(c, []string{"ahoy", "spreed"}), Secret: pick(c, []bridge.Secret{"", "a", "b"}),
		Shows: pick(c, []bridge.Features{0, bridge.ShowsPrivateChat | bridge.ShowsRecording}), User: pick(c, []bridge.UserID{"", "u", "v", "w"}),
		Attrs: map[string]string{bridge.AttrGroups: pick(c, []string{"", "g", "g\nh"})},
		Grant: bridge.Grant{Role: bridge.Role(c.IntN(4))},
	}
	if c.IntN(8) == 0 {
		req.Grant.Add = bridge.Permissions(c.Uint32()) & bridge.Moderator.Permissions()
	}
	if c.IntN(6) == 0 {
		req.Shows, req.Group = req.Shows|bridge.ShowsBreakouts, c.pickGroup(c.service)
	}
	if c.IntN(5) == 0 && len(c.actors) > 0 {
		req.ID = pick(c, c.actors).At.Self.ID // rejoins with an existing id
	}
	c.join(req)
}

func (c *crowd) resumeOne() {
	if len(c.away) == 0 {
		return
	}
	h := c.away[0]
	c.away = c.away[1:]
	s, err := c.stage.Host.Resume(c.t.Context(), h.token)
	if err == nil {
		h.Session = s
		c.resetView(h)
		c.actors = append(c.actors, h)
	} else if bridge.CodeOf(err) != bridge.NotFound {
		c.t.Fatalf("resume: %v", err)
	}
}

// drop removes an actor from the active ones.
func (c *crowd) drop(h *actor) *actor {
	c.actors = slices.DeleteFunc(c.actors, func(o *actor) bool { return o == h })
	return h
}

// connect performs random operations on an actor's peers.
func (c *crowd) connect(h *actor) {
	peers := c.media.Of(h.At.Self.ID)
	if len(peers) == 0 || c.IntN(4) == 0 {
		_, _ = h.Connect(c.t.Context(), bridge.PeerOptions{DetectMute: c.IntN(2) == 0}) // may be refused
		return
	}
	for _, p := range h.Peers() {
		pub := c.ownPublicationID(h)
		switch c.IntN(8) {
		case 0, 1:
			_ = p.Send(pick(c, c.pubs), bridge.SendOptions{})
		case 2, 3:
			_ = p.Receive(pub, bridge.Camera)
		case 4:
			_ = p.Drop(pick(c, c.pubs))
		case 5:
			_ = p.Close()
		default:
			f := c.media.Peer(p.ID())
			f.Fire(bridge.PeerSilence{Pub: pub, Silent: c.IntN(2) == 0})
			f.Fire(bridge.PeerHeard{Pub: pub, Talking: c.IntN(2) == 0})
			f.Fire(bridge.PeerTrack{Pub: pub, Live: c.IntN(2) == 0})
		}
	}
}

// checkEnforced checks that the media engine's state matches the room's.
func (c *crowd) checkEnforced(h *actor, at bridge.Snapshot) {
	c.t.Helper()
	peers := c.media.Of(at.Self.ID)
	if at.Waiting && len(peers) > 0 {
		c.t.Fatalf("%s is waiting but has peers", at.Self.ID)
	}
	for _, p := range peers {
		if sends := p.Sends(); len(sends) > 0 && !at.Self.Can.Has(bridge.Subscribing) {
			c.t.Fatalf("%s receives streams without the Subscribing permission", at.Self.ID)
		}
	}
	for _, p := range h.Published() {
		for track, state := range map[bridge.Track]bridge.TrackState{bridge.Audio: p.Audio, bridge.Video: p.Video} {
			open := c.media.Open(p.ID, track)
			shut := state == bridge.ForceMuted || state == bridge.Muted && track == bridge.Video
			if shut && open || state == bridge.Live && !open {
				c.t.Fatalf("track %d of %+v is open: %v", track, p, open)
			}
		}
	}
}

// read drains a session and applies the events to its view. It returns true if there were none.
func (c *crowd) read(h *actor) bool {
	events, err := h.Drain(c.t.Context())
	for _, e := range events {
		if err := h.view.Apply(e); err != nil {
			c.t.Fatalf("%s received the invalid event %T%+v: %v", h.At.Self.ID, e, e, err)
		}
	}
	if err != nil {
		c.drop(h)
	}
	return err == nil && len(events) == 0
}

// check compares every actor's view with the room's state.
func (c *crowd) check() {
	c.t.Helper()
	if c.stage.Disturb != nil {
		<-time.After(3 * time.Second)
	}
	synctest.Wait()
	// Draining a lost session causes events for the others. So can a drain without events, which updates a breakout group.
	for quiet := 0; quiet < 2; {
		settled := true
		synctest.Wait()
		for _, h := range slices.Clone(c.actors) {
			settled = c.read(h) && settled
		}
		settled = c.read(c.service) && settled
		if _, err := c.freshSnapshot(c.service); err != nil {
			c.joinService()
			settled = false
		}
		if quiet++; !settled {
			quiet = 0
		}
	}
	for _, h := range append(slices.Clone(c.actors), c.service) {
		fresh, err := c.freshSnapshot(h)
		if err != nil {
			c.t.Fatalf("%s was removed from the room without a notification: %v", h.At.Self.ID, err)
		}
		fresh = h.withoutUnlisted(fresh)
		if !fresh.Self.In.IsZero() {
			c.checkGroup(h, fresh)
			continue
		}
		if fresh.Self.Kind == bridge.Recorder && c.grants[fresh.Self.ID].Grant.Role != bridge.NoRole {
			fresh.Publications = recordable(fresh, h.view)
		}
		if err := h.view.Diff(fresh); err != nil {
			c.t.Fatalf("%s: %v", h.At.Self.ID, err)
		}
		c.checkPermissions(fresh)
		c.checkEnforced(h, fresh)
	}
}

// recordable returns the publications that a recording service sees, in the order in which its view learned of them.
func recordable(at bridge.Snapshot, v *View) []bridge.Publication {
	pubs := slices.DeleteFunc(slices.Clone(at.Publications), func(p bridge.Publication) bool {
		return !slices.ContainsFunc(at.Participants, func(owner bridge.Participant) bool { return at.Room.MayRecord(owner, p) })
	})
	index := func(p bridge.Publication) int {
		return slices.IndexFunc(v.Publications, func(o bridge.Publication) bool { return o.ID == p.ID })
	}
	slices.SortFunc(pubs, func(a, b bridge.Publication) int { return index(a) - index(b) })
	return pubs
}

// checkPermissions checks that no participant has, or publishes with, more permissions than were granted.
func (c *crowd) checkPermissions(at bridge.Snapshot) {
	can := map[bridge.ParticipantID]bridge.Permissions{}
	for _, p := range append(slices.Clone(at.Participants), at.Self) {
		can[p.ID] = p.Can
		g := c.grants[p.ID]
		if g.Grant.Role != bridge.NoRole && (p.Role > g.Grant.Role || !(g.Grant.Role.Permissions() | g.Grant.Add).Has(p.Can)) {
			c.t.Fatalf("%+v has more than %+v grants", p, g)
		}
	}
	for _, p := range at.Publications {
		owner, known := can[p.Owner]
		audio, video := bridge.PublishAudio, bridge.PublishVideo
		if p.Source == bridge.Screen {
			audio, video = bridge.PublishScreen, bridge.PublishScreen
		}
		if known && (p.Audio != bridge.Absent && !owner.Has(audio) || p.Video != bridge.Absent && !owner.Has(video)) {
			c.t.Fatalf("%+v is not permitted by %b", p, owner)
		}
	}
}

// freshSnapshot returns the snapshot that a session would get if it joined now.
func (c *crowd) freshSnapshot(h *actor) (bridge.Snapshot, error) {
	s, _, err := Claim(c.t.Context(), c.stage.Owner(), "r", bridge.NewNodeQueue(0), nil)
	if err != nil {
		return bridge.Snapshot{}, err
	}
	at, ok := SnapshotFor(s, h.At.Self.ID)
	if !ok {
		return at, errors.New("the participant is not in the room")
	}
	return at, nil
}

// leave makes all actors leave and checks that no state remains.
func (c *crowd) leave() {
	ctx := context.Background()
	for _, h := range append(c.actors, c.service) {
		if err := h.Leave(ctx, bridge.ByWish); err != nil {
			c.t.Fatal(err)
		}
	}
	<-time.After(2 * time.Minute) // lets the grace periods of detached sessions expire
	synctest.Wait()
	s, _, err := Claim(ctx, c.stage.Owner(), "r", bridge.NewNodeQueue(0), nil)
	if err != nil || len(s.Members)+len(s.Publications) != 0 || s.Room.Recording || !s.Room.Speaker.IsZero() {
		c.t.Errorf("state remains in the empty room: %+v, %v", s, err)
	}
	if n := c.stage.Counts(); n.Sessions+n.Participants+n.Detached+n.Peers != 0 {
		c.t.Errorf("the gauges are not zero: %+v", n)
	}
}
