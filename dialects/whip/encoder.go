package whip

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
)

// encoder is the role of a WHIP session: it publishes one stream.
type encoder struct {
	session *session
	id      bridge.PublicationID
	tracks  dialects.Kinds
	muted   dialects.Kinds // at a moderator's request
	layers  []bridge.Layer
	inside  bool // has entered the room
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
	if err := enc.session.peer.Receive(enc.id, enc.session.Source); err != nil {
		return err
	}
	if err := enc.publish(ctx); err != nil {
		return err
	}
	return enc.consent(ctx, at.Room.Recording)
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
	if !recording || !enc.session.Key.Consent {
		return nil
	}
	return enc.session.room.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes})
}

func (enc *encoder) observe(ctx context.Context, e bridge.Event) (err error) {
	switch e := e.(type) {
	case bridge.Unpublished:
		if e.Pub.ID == enc.id && !e.Moved {
			return endReason(bridge.ByModerator)
		}
	case bridge.PublicationChanged:
		err = enc.followForcedMute(ctx, e.Pub)
	case bridge.MuteAsked:
		err = enc.mute(ctx, e.Track)
	case bridge.Recording:
		err = enc.consent(ctx, e.On)
	case bridge.PeerTrack:
		if enc.inside && len(e.Layers) > 0 && !slices.Equal(e.Layers, enc.layers) {
			enc.layers = e.Layers
			err = enc.publish(ctx)
		}
	}
	if dialects.IsServerFailure(err) { // the media continues, for example while the room changes its node
		enc.session.log.Warn("room command failed", "err", err)
	}
	return nil
}

// mute follows a moderator's request, which the encoder itself cannot receive.
func (enc *encoder) mute(ctx context.Context, t bridge.Track) error {
	if enc.session.Source != bridge.Camera || !enc.tracks[t] {
		return nil
	}
	enc.muted[t] = true
	return enc.session.room.Do(ctx, bridge.SetTrack{ID: enc.id, Track: t, Muted: true})
}

// followForcedMute unmutes a track when its forced mute is lifted, which the encoder itself cannot do.
func (enc *encoder) followForcedMute(ctx context.Context, pub bridge.Publication) error {
	if pub.ID != enc.id {
		return nil
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		switch state := pub.State(t); {
		case state == bridge.ForceMuted:
			enc.muted[t] = false
		case state == bridge.Muted && !enc.muted[t]:
			if err := enc.session.room.Do(ctx, bridge.SetTrack{ID: enc.id, Track: t}); err != nil {
				return err
			}
		}
	}
	return nil
}
