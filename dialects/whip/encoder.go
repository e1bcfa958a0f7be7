package whip

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
)

// encoder is the role of a WHIP session: it publishes one stream.
type encoder struct {
	session *session
	id      bridge.PublicationID
	self    bridge.Participant
	tracks  dialects.Kinds
	muted   dialects.Kinds // at a moderator's request
	forced  dialects.Kinds // also by the rule
	rule    *bridge.MicrophoneRule
	layers  []bridge.Layer
	inside  bool // has entered the room

	recorded bool           // the room is being recorded or streamed
	public   *bridge.Stream // see bridge.Info.Stream

	receives  bool // the peer receives the publication
	published bool
	limited   bool // the stream is a screen, and the room limits screens
	permitted bool // the participant may share a screen
	withheld  bool // the screen is unpublished until it is permitted
}

func (enc *encoder) peerOptions() bridge.PeerOptions {
	return bridge.PeerOptions{Simulcast: true, MeasureAudio: enc.session.Source == bridge.Camera}
}

// checkAnswer refuses a partial success (RFC 9725, 4.4.3), because encoders would not notice it.
func (enc *encoder) checkAnswer(answered dialects.Kinds) error {
	for t, kind := range kindNames() {
		if enc.tracks[t] && !answered[t] {
			return errNoCodec(kind)
		}
	}
	return nil
}

func (enc *encoder) enter(ctx context.Context, at bridge.Snapshot) error {
	enc.inside = true
	enc.setSnapshot(at)
	enc.withheld = enc.limited && !enc.permitted
	if !enc.withheld {
		if err := enc.startStream(ctx); err != nil {
			return err
		}
	}
	return cmp.Or(enc.consent(ctx, at.Room.Recording), enc.confirmStream(ctx))
}

func (enc *encoder) setSnapshot(at bridge.Snapshot) {
	enc.self, enc.permitted = at.Self, at.Self.Can.Has(bridge.PublishScreen)
	enc.setRoom(at.Room)
}

func (enc *encoder) setRoom(room bridge.Info) {
	enc.rule, enc.public = room.Microphones, room.Stream
	enc.limited = room.ScreensLimited && enc.session.Source == bridge.Screen
}

func (enc *encoder) startStream(ctx context.Context) error {
	if !enc.receives {
		if err := enc.session.peer.Receive(enc.id, enc.session.Source); err != nil {
			return err
		}
		enc.receives = true
	}
	err := enc.publish(ctx)
	enc.published = err == nil
	return err
}

// followScreenLimit publishes a withheld screen when it is permitted. After a failure, the next event repeats that.
func (enc *encoder) followScreenLimit(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.RoomChanged:
		enc.setRoom(e.Room)
	case bridge.SessionMoved:
		enc.setSnapshot(e.At)
	case bridge.Changed:
		if e.P.ID == enc.self.ID {
			enc.self, enc.permitted = e.P, e.P.Can.Has(bridge.PublishScreen)
		}
	}
	enc.withheld = enc.withheld || enc.limited && !enc.permitted
	if !enc.inside || !enc.withheld || !enc.permitted {
		return nil
	}
	err := enc.startStream(ctx)
	enc.withheld = err != nil
	return err
}

func (enc *encoder) publish(ctx context.Context) error {
	var states [2]bridge.TrackState
	for t := range states {
		switch {
		case !enc.tracks[t]:
		case enc.muted[t]:
			states[t] = bridge.Muted
		default:
			states[t] = bridge.Live
		}
	}
	return enc.session.room.Do(ctx, bridge.Publish{Publication: bridge.Publication{
		ID: enc.id, Source: enc.session.Source, Audio: states[bridge.Audio], Video: states[bridge.Video], Layers: enc.layers,
		AudioName: enc.session.AudioName, VideoName: enc.session.VideoName,
	}})
}

// consent agrees to a running recording if the stream key says so. The room resets the consent after each one.
func (enc *encoder) consent(ctx context.Context, recording bool) error {
	if enc.recorded = recording; !recording || !enc.session.Key.Consent {
		return nil
	}
	return enc.session.room.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForRecordings})
}

// confirmStream lets an encoder into a public stream if its key says so, or if the application of an ingress receives the notice
// in its place. No encoder can show a notice.
func (enc *encoder) confirmStream(ctx context.Context) error {
	agrees, standing := enc.session.Key.StreamConsent, &enc.self.Stream
	needsNoNotice := agrees || enc.self.Shows.Has(bridge.ShowsRecording)
	if !needsNoNotice || !enc.inside || !enc.recorded || enc.public == nil {
		return nil
	}
	id := enc.public.ID
	if standing.Notified != id {
		if err := enc.session.room.Do(ctx, bridge.ConfirmStreamNotice{Stream: id}); err != nil {
			return err
		}
		standing.Notified = id
	}
	if agrees && standing.Agreed != id {
		if err := enc.session.room.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForStream}); err != nil {
			return err
		}
		standing.Agreed = id
	}
	return nil
}

// renewConsent consents again after a reset that no Recording event follows: the encoder has moved to another room, or
// its node has missed the end of one recording and the start of the next.
func (enc *encoder) renewConsent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.SessionMoved:
		return enc.consent(ctx, e.At.Room.Recording)
	case bridge.Changed:
		if e.P.ID == enc.self.ID && e.Changes&bridge.ConsentChanged != 0 && e.P.Consent == bridge.ConsentUnknown {
			return enc.consent(ctx, enc.recorded)
		}
	}
	return nil
}

func (enc *encoder) observe(ctx context.Context, e bridge.Event) (err error) {
	switch e := e.(type) {
	case bridge.Unpublished:
		return enc.onUnpublished(e)
	case bridge.PublicationChanged:
		err = enc.followForcedMute(ctx, e.Pub)
	case bridge.MuteAsked:
		err = enc.mute(ctx, e.Track)
	case bridge.Recording:
		err = enc.consent(ctx, e.On)
	case bridge.PeerTrack:
		err = enc.updateLayers(ctx, e.Layers)
	default:
		err = cmp.Or(enc.followScreenLimit(ctx, e), enc.renewConsent(ctx, e))
	}
	if err = cmp.Or(err, enc.confirmStream(ctx)); dialects.IsServerFailure(err) { // the media continues, for example while the room changes its node
		enc.session.log.Warn("room command failed", "err", err)
	}
	return nil
}

// onUnpublished ends the session with its stream. Under limited screens the encoder stays, because a moderator can
// permit only a present participant.
func (enc *encoder) onUnpublished(e bridge.Unpublished) error {
	if e.Pub.ID != enc.id || e.Moved {
		return nil
	}
	enc.published = false
	if enc.limited {
		return nil
	}
	return endReason(bridge.ByModerator)
}

func (enc *encoder) updateLayers(ctx context.Context, layers []bridge.Layer) error {
	if len(layers) == 0 || slices.Equal(layers, enc.layers) {
		return nil
	}
	enc.layers = layers
	if !enc.published {
		return nil
	}
	return enc.publish(ctx)
}

// mute follows a moderator's request, which the encoder itself cannot receive.
func (enc *encoder) mute(ctx context.Context, t bridge.Track) error {
	if enc.session.Source != bridge.Camera || !enc.tracks[t] {
		return nil
	}
	enc.muted[t] = true
	return enc.session.room.Do(ctx, bridge.SetTrack{ID: enc.id, Track: t, Muted: true})
}

// followForcedMute unmutes a track when its forced mute is lifted, which the encoder itself cannot do. A forced mute
// replaces an earlier request to mute. Disabled microphones do not, because they are no decision about this encoder.
func (enc *encoder) followForcedMute(ctx context.Context, pub bridge.Publication) error {
	if pub.ID != enc.id {
		return nil
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		state, wasForced := pub.State(t), enc.forced[t]
		enc.forced[t] = state == bridge.ForceMuted
		switch isByRule := t == bridge.Audio && enc.rule.Disables(enc.self); {
		case enc.forced[t] && !wasForced && !isByRule:
			enc.muted[t] = false
		case state == bridge.Muted && !enc.muted[t]:
			if err := enc.session.room.Do(ctx, bridge.SetTrack{ID: enc.id, Track: t}); err != nil {
				return err
			}
		}
	}
	return nil
}
