package livekit

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

const (
	attrForwarded = bridge.AttrCopy // marks the copy of a participant
	maxForwarders = 1000            // on one node
)

// forwarder publishes a participant's tracks in another room. The copy is an ordinary participant there, so that
// room's rules apply to it. Its goroutine ends with either session, at the latest when the node closes its rooms.
type forwarder struct {
	server      *server
	original    bridge.Participant
	source      *bridge.Session // hidden, in the original's room
	destination *bridge.Session
	can         bridge.Permissions // of the copy
	wake        chan struct{}      // of both sessions
	streams     map[bridge.PublicationID]*forwardedStream
}

// forwardedStream is the copy of one publication.
type forwardedStream struct {
	pub  bridge.Publication
	stop func()
	// muted is set, by bridge.Track, from a request of the destination until the original mutes the track.
	muted [2]bool
}

// ForwardParticipant implements livekit.RoomService.
func (s service) ForwardParticipant(ctx context.Context, q *livekit.ForwardParticipantRequest) (*livekit.ForwardParticipantResponse, error) {
	if err := checkDestination(ctx, q.GetRoom(), q.GetDestinationRoom()); err != nil {
		return nil, err
	}
	to, err := s.server.transferTo(ctx, q.GetDestinationRoom())
	switch {
	case err != nil:
		return nil, api.TwirpError(err)
	case string(to.Room) == q.GetRoom():
		return nil, twirp.InvalidArgumentError("destination_room", "must differ from room")
	case s.server.env.Mirror == nil:
		return nil, api.ErrUnimplemented("ForwardParticipant")
	}
	f := &forwarder{server: s.server, wake: make(chan struct{}, 1), streams: map[bridge.PublicationID]*forwardedStream{}}
	if err := f.open(ctx, q, to); err != nil {
		f.close(ctx)
		return nil, api.TwirpError(err)
	}
	go f.run(context.WithoutCancel(ctx))
	return &livekit.ForwardParticipantResponse{}, nil
}

// open joins both rooms. close must follow, also after an error.
func (f *forwarder) open(ctx context.Context, q *livekit.ForwardParticipantRequest, to bridge.Transfer) (err error) {
	if f.server.forwarders.Add(1) > maxForwarders {
		return bridge.Errorf(bridge.TooMany, "a node forwards at most %d participants", maxForwarders)
	}
	req := bridge.ServiceRequest(bridge.RoomID(q.GetRoom()), Name)
	req.Wake = f.wake
	if f.source, err = f.server.env.Host.Join(ctx, req); err != nil {
		return err
	}
	all := slices.Concat(f.source.At.Participants, f.source.At.Elsewhere)
	i := api.IndexOfIdentity(all, q.GetIdentity())
	switch {
	case !f.server.rooms.InScope(f.source.At.Room):
		return api.ErrNoRoom()
	case !f.server.rooms.AdmitsTokens(f.source.At.Room):
		return bridge.ErrPublic()
	case i < 0:
		return bridge.Errorf(bridge.NotFound, "participant does not exist")
	case all[i].Attrs[attrForwarded] != "":
		return twirp.FailedPrecondition.Error("cannot forward a forwarded participant: name the room that it has joined")
	}
	f.original = all[i]
	f.destination, err = f.server.env.Host.Join(ctx, f.joinRequest(to, issuerOf(ctx)))
	return err
}

// joinRequest returns the join of the copy. It has the original's user and address, so that bans apply. It lacks
// ShowsRecording, because the original does not learn of the destination's recordings.
func (f *forwarder) joinRequest(to bridge.Transfer, issuer string) bridge.JoinRequest {
	p := f.original
	req := bridge.JoinRequest{
		Room: to.Room, Create: to.Create, ID: p.ID, New: true, User: p.User, AsGuest: p.AsGuest, Remote: p.Remote, Name: p.Name, Attrs: forwardedAttrs(p),
		Dialect: Name, Shows: bridge.ShowsEncrypted, Dependent: p.Dependent, Wake: f.wake,
		Grant: bridge.Grant{
			Kind: bridge.GrantServer, Issuer: issuer, Issued: time.Now(), Private: !f.server.rooms.IsOpen(to.Room),
			Role: bridge.Speaker, Without: bridge.Subscribing | dataPermissions,
		},
	}
	req.Attrs[attrForwarded], req.Attrs[api.AttrKind] = "1", strings.ToLower(api.KindOf(p).String())
	api.StartSession(req.Attrs)
	if identity := viewOf(p).identity; api.IsValidIdentity(identity) {
		req.ID, req.Attrs[api.AttrIdentity] = api.ParticipantID(to.Room, identity), identity
	}
	return req
}

// forwardedAttrs returns the attributes that LiveKit clients see.
func forwardedAttrs(p bridge.Participant) map[string]string {
	attrs := maps.Collect(maps.All(p.Attrs))
	maps.DeleteFunc(attrs, func(key, _ string) bool { return key != attrMetadata && !strings.HasPrefix(key, attrOwn) })
	return attrs
}

func (f *forwarder) close(ctx context.Context) {
	for _, s := range f.streams {
		s.stop()
	}
	for _, x := range []*bridge.Session{f.destination, f.source} {
		if x != nil {
			_ = x.Leave(ctx, bridge.ByWish) // the session may have ended
		}
	}
	f.server.forwarders.Add(-1)
}

func (f *forwarder) run(ctx context.Context) {
	defer f.close(ctx)
	f.can = f.destination.At.Self.Can
	for _, pub := range f.source.At.Publications {
		f.updateStream(ctx, pub)
	}
	for ; ; <-f.wake {
		events, lost := f.source.Drain(ctx)
		if lost != nil || slices.ContainsFunc(events, f.isDeparture) {
			return
		}
		for _, e := range events {
			f.onSourceEvent(ctx, e)
		}
		if events, lost = f.destination.Drain(ctx); lost != nil {
			return
		}
		for _, e := range events {
			f.onDestinationEvent(ctx, e)
		}
	}
}

// isDeparture reports whether the original has left the meeting. In a breakout room, it only has no streams.
func (f *forwarder) isDeparture(e bridge.Event) bool {
	switch e := e.(type) {
	case bridge.Left:
		return e.P.ID == f.original.ID && e.P.In.IsZero()
	case bridge.Elsewhere:
		return e.P.ID == f.original.ID && e.Gone
	}
	return false
}

// apply sends a command to the destination, whose rules may refuse it.
func (f *forwarder) apply(ctx context.Context, c bridge.Command) {
	if err := f.destination.Do(ctx, c); err != nil {
		f.server.env.Log.Info("a change of a forwarded participant was refused", "room", string(f.destination.Room()), "err", err)
	}
}

func (f *forwarder) onSourceEvent(ctx context.Context, e bridge.Event) {
	switch e := e.(type) {
	case bridge.Published:
		f.updateStream(ctx, e.Pub)
	case bridge.PublicationChanged:
		f.updateStream(ctx, e.Pub)
	case bridge.Unpublished:
		f.endStream(ctx, e.Pub.ID)
	case bridge.Talking:
		if e.ID == f.original.ID {
			f.apply(ctx, bridge.ReportTalking{On: e.On})
		}
	case bridge.Changed:
		if e.P.ID != f.original.ID {
			return
		}
		attrs := forwardedAttrs(e.P)
		for key := range forwardedAttrs(f.original) {
			attrs[key] = e.P.Attrs[key] // an empty value removes it
		}
		f.original = e.P
		f.apply(ctx, bridge.Rename{Name: e.P.Name})
		f.apply(ctx, bridge.SetAttrs{Attrs: attrs})
	}
}

// onDestinationEvent publishes the streams again when the room may allow more or less than before.
func (f *forwarder) onDestinationEvent(ctx context.Context, e bridge.Event) {
	self, again := f.destination.At.Self.ID, false
	switch e := e.(type) {
	case bridge.Admitted:
		f.apply(ctx, bridge.Enter{})
	case bridge.Entered:
		again, f.can = true, e.At.Self.Can
	case bridge.Changed:
		if again = e.P.ID == self; again {
			f.can = e.P.Can
		}
	case bridge.MuteAsked:
		for _, s := range f.streams {
			again, s.muted[e.Track] = true, true
		}
	case bridge.PublicationChanged:
		again = e.Pub.Owner == self && e.By != self
	}
	if again {
		for _, s := range f.streams {
			f.publish(ctx, s)
		}
	}
}

// publish publishes the tracks of a stream that the destination allows.
func (f *forwarder) publish(ctx context.Context, s *forwardedStream) {
	pub := s.pub
	needs := [...]bridge.Permissions{bridge.Audio: bridge.PublishAudio, bridge.Video: bridge.PublishVideo}
	for t, state := range [...]*bridge.TrackState{bridge.Audio: &pub.Audio, bridge.Video: &pub.Video} {
		switch s.muted[t] = s.muted[t] && *state == bridge.Live; {
		case pub.Source == bridge.Camera && !f.can.Has(needs[t]):
			*state = bridge.Absent
		case s.muted[t]:
			*state = bridge.Muted
		}
	}
	f.apply(ctx, bridge.Publish{Publication: pub})
}

// updateStream makes the copy of a publication match its original.
func (f *forwarder) updateStream(ctx context.Context, pub bridge.Publication) {
	if pub.Owner != f.original.ID || pub.Audience != nil { // an audience lists only participants of its own room
		f.endStream(ctx, pub.ID)
		return
	}
	s, err := f.ensureStream(ctx, pub.ID)
	if err != nil {
		f.server.env.Log.Warn("could not forward a stream", "room", string(f.source.Room()), "err", err)
		return
	}
	s.pub = bridge.Publication{
		ID: s.pub.ID, Source: pub.Source, Audio: min(pub.Audio, bridge.Muted), Video: min(pub.Video, bridge.Muted),
		AudioName: pub.AudioName, VideoName: pub.VideoName, AudioCodec: pub.AudioCodec, VideoCodec: pub.VideoCodec,
		AudioSerial: pub.AudioSerial, VideoSerial: pub.VideoSerial,
	}
	if n := len(pub.Layers); n > 0 {
		_ = f.source.Do(ctx, bridge.Want{ID: pub.ID, Layer: pub.Layers[n-1].RID}) // the stream may have just ended
	}
	f.publish(ctx, s)
}

func (f *forwarder) ensureStream(ctx context.Context, from bridge.PublicationID) (s *forwardedStream, err error) {
	if s = f.streams[from]; s != nil {
		return s, nil
	}
	if err := f.source.Do(ctx, bridge.Subscribe{ID: from}); err != nil {
		return nil, err
	}
	s = &forwardedStream{pub: bridge.Publication{ID: bridge.NewPublicationID()}}
	if from.Encrypted() {
		s.pub.ID = bridge.NewEncryptedPublicationID()
	}
	if s.stop, err = f.server.env.Mirror(f.source.Room(), from, s.pub.ID); err == nil {
		f.streams[from] = s
	}
	return s, err
}

func (f *forwarder) endStream(ctx context.Context, from bridge.PublicationID) {
	if s := f.streams[from]; s != nil {
		s.stop()
		delete(f.streams, from)
		f.apply(ctx, bridge.Unpublish{ID: s.pub.ID})
	}
}
