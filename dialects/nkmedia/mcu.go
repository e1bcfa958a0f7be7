package nkmedia

import (
	"cmp"
	"context"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// startMCU starts a session that publishes, and receives the conference's audio mix and one video on the same peer
// connection. Either side may create the offer (PROTOCOL.md 11).
func (m *mediaSession) startMCU(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	ms := m.membership
	// The conference's codecs are only preferred, because the mix is always Opus.
	o := bridge.PeerOptions{MaxBitrate: m.options.number("bitrate"), Mix: true, SwitchVideo: true}
	if m.offer != nil {
		o.Mix, o.SwitchVideo = sdpscan.Kinds(m.offer.SDP, sdpscan.Section.Receives)
	}
	if err := m.connect(ctx, o); err != nil {
		return err
	}
	if ms.self.Can&(bridge.PublishAudio|bridge.PublishVideo) != 0 {
		if err := m.peer.Receive(m.pub, bridge.Camera); err != nil {
			return err
		}
	}
	if err := m.negotiate(ctx); err != nil {
		return err
	}
	if err := ms.feed.Attach(m.peer, bridge.SendOptions{NoAudio: !o.Mix, NoVideo: !o.SwitchVideo}); err != nil || m.answer == nil {
		return err
	}
	return m.joinMix(ctx, dialects.ReceivedKinds(bridge.SDP(m.answer.SDP)))
}

// joinMix makes a negotiated mcu session a member. It publishes the tracks that the client sends and may publish;
// without any, the member is a listener.
func (m *mediaSession) joinMix(ctx context.Context, sent dialects.Kinds) error {
	can := m.membership.self.Can
	if m.tracks = sent.And(dialects.Kinds{can.Has(bridge.PublishAudio), can.Has(bridge.PublishVideo)}); m.tracks.None() {
		return m.membership.setSessionAttr(ctx, m, "l")
	}
	if err := m.membership.setSessionAttr(ctx, m, m.publisherAttr()); err != nil {
		return err
	}
	return m.publishTracks(ctx)
}

// confAction handles session/conf_action. A layout has no effect, because the session receives one video.
func (m *mediaSession) confAction(_ context.Context, q *request) (any, error) {
	switch action := cmp.Or(q.values.text("action"), "get_actions"); {
	case m.kind != mcu:
		return nil, refuse(noConference)
	case action == "get_actions":
		return object{"actions": []string{"layout", "get_actions"}}, nil
	case action != "layout":
		return nil, refuse(invalidAction, action)
	case q.values.text("layout") == "":
		return nil, refuse(missingField, "layout")
	}
	return nil, nil
}
