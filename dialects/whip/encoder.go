package whip

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
)

// encoder is the role of a WHIP session: it publishes one stream.
type encoder struct {
	x      *session
	id     bridge.PublicationID
	tracks dialects.Kinds
	muted  dialects.Kinds // at a moderator's request
	layers []bridge.Layer
	inside bool // has entered the room
}

func (c *encoder) peerOptions() bridge.PeerOptions {
	return bridge.PeerOptions{Simulcast: true, MeasureAudio: c.x.Source == bridge.Camera}
}

// checkAnswer refuses a partial success (RFC 9725, 4.4.3), because encoders would not notice it.
func (c *encoder) checkAnswer(answered dialects.Kinds) error {
	for t, kind := range kindNames() {
		if c.tracks[t] && !answered[t] {
			return errNoCodec(kind)
		}
	}
	return nil
}

func (c *encoder) enter(ctx context.Context, at bridge.Snapshot) error {
	c.inside = true
	if err := c.x.peer.Receive(c.id, c.x.Source); err != nil {
		return err
	}
	if err := c.publish(ctx); err != nil {
		return err
	}
	return c.consent(ctx, at.Room.Recording)
}

func (c *encoder) publish(ctx context.Context) error {
	var states [2]bridge.TrackState
	for t := range states {
		switch {
		case !c.tracks[t]:
		case c.muted[t]:
			states[t] = bridge.Muted
		default:
			states[t] = bridge.Live
		}
	}
	return c.x.room.Do(ctx, bridge.Publish{Publication: bridge.Publication{
		ID: c.id, Source: c.x.Source, Audio: states[bridge.Audio], Video: states[bridge.Video], Layers: c.layers,
		AudioName: c.x.AudioName, VideoName: c.x.VideoName,
	}})
}

// consent agrees to a running recording if the stream key says so. The room resets the consent after each one.
func (c *encoder) consent(ctx context.Context, recording bool) error {
	if !recording || !c.x.Key.Consent {
		return nil
	}
	return c.x.room.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes})
}

func (c *encoder) observe(ctx context.Context, e bridge.Event) (err error) {
	switch e := e.(type) {
	case bridge.Unpublished:
		if e.Pub.ID == c.id && !e.Moved {
			return endReason(bridge.ByModerator)
		}
	case bridge.PublicationChanged:
		err = c.followForcedMute(ctx, e.Pub)
	case bridge.MuteAsked:
		err = c.mute(ctx, e.Track)
	case bridge.Recording:
		err = c.consent(ctx, e.On)
	case bridge.PeerTrack:
		if c.inside && len(e.Layers) > 0 && !slices.Equal(e.Layers, c.layers) {
			c.layers = e.Layers
			err = c.publish(ctx)
		}
	}
	if dialects.IsServerFailure(err) { // the media continues, for example while the room changes its node
		c.x.log.Warn("room command failed", "err", err)
	}
	return nil
}

// mute follows a moderator's request, which the encoder itself cannot receive.
func (c *encoder) mute(ctx context.Context, t bridge.Track) error {
	if c.x.Source != bridge.Camera || !c.tracks[t] {
		return nil
	}
	c.muted[t] = true
	return c.x.room.Do(ctx, bridge.SetTrack{ID: c.id, Track: t, Muted: true})
}

// followForcedMute unmutes a track when its forced mute is lifted, which the encoder itself cannot do.
func (c *encoder) followForcedMute(ctx context.Context, pub bridge.Publication) error {
	if pub.ID != c.id {
		return nil
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		switch state := pub.State(t); {
		case state == bridge.ForceMuted:
			c.muted[t] = false
		case state == bridge.Muted && !c.muted[t]:
			if err := c.x.room.Do(ctx, bridge.SetTrack{ID: c.id, Track: t}); err != nil {
				return err
			}
		}
	}
	return nil
}
