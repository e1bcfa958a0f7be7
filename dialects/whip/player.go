package whip

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects"
)

// player is the role of a WHEP session: it receives the room's audio mix and one video.
type player struct {
	session *session
	tracks  dialects.Kinds
	feed    dialects.RoomFeed
}

func newPlayer(s *session, offered dialects.Kinds) *player {
	p := &player{session: s, tracks: offered, feed: dialects.RoomFeed{Only: s.Only}}
	if s.Key.IsPaired() {
		p.feed.Except = s.service.participantOf(s.Key.PairedWith)
	}
	return p
}

func (p *player) peerOptions() bridge.PeerOptions {
	return bridge.PeerOptions{
		Mix: p.tracks[bridge.Audio], ForwardSingle: true,
		SwitchVideo: p.tracks[bridge.Video], Placeholder: true, VideoCodec: p.session.Codec,
	}
}

// checkAnswer accepts a player that can decode at least one of its tracks, and the codec that it has requested.
func (p *player) checkAnswer(answered dialects.Kinds) error {
	if p.session.Codec != "" && p.tracks[bridge.Video] && !answered[bridge.Video] {
		return bridge.Errorf(bridge.NotSupported, "cannot negotiate video: the offer lacks %s, which the codec parameter requires", p.session.Codec)
	}
	p.tracks = p.tracks.And(answered)
	if p.tracks.None() {
		return errNoCodec("audio or video")
	}
	return nil
}

func (p *player) enter(_ context.Context, at bridge.Snapshot) error {
	p.feed.Load(at)
	// The picture has everyone, so it would undo a choice of participants.
	if s := p.session; s.Layout != "" && p.tracks[bridge.Video] && s.Only == "" && !s.Key.IsPaired() {
		_ = s.room.ShowPicture(s.peer, s.Layout) // the node logs the reason, and the player has the switched video meanwhile
	}
	return p.feed.Attach(p.session.peer, bridge.SendOptions{NoAudio: !p.tracks[bridge.Audio], NoVideo: !p.tracks[bridge.Video]})
}

func (p *player) observe(_ context.Context, e bridge.Event) error {
	return p.feed.Observe(e)
}
