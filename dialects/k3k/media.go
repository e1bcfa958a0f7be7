package k3k

import (
	"context"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/internal/moderate"
)

// mediaActions maps the actions of the media namespace to their handlers (PROTOCOL.md 8.1).
var mediaActions = map[string]handler{
	"publish":               decoded((*membership).publish),
	"publish_complete":      decoded((*membership).publishComplete),
	"update_media_session":  decoded((*membership).updateSession),
	"unpublish":             decoded((*membership).unpublishOwn),
	"subscribe":             decoded((*membership).subscribe),
	"resubscribe":           decoded((*membership).resubscribe),
	"sdp_answer":            decoded((*membership).sdpAnswer),
	"sdp_candidate":         decoded((*membership).sdpCandidate),
	"sdp_end_of_candidates": decoded((*membership).endOfCandidates),
	"configure":             decoded((*membership).configure),
	"moderator_mute":        decoded((*membership).moderatorMute),
	"update_speaking_state": decoded((*membership).updateSpeakingState),
	"grant_presenter_role":  decoded((*membership).grantPresenter),
	"revoke_presenter_role": decoded((*membership).revokePresenter),

	"moderator_enable_force_mute":  decoded((*membership).enableForceMute),
	"moderator_disable_force_mute": decoded((*membership).disableForceMute),
}

// sdpAnswer handles sdp_answer.
func (ms *membership) sdpAnswer(ctx context.Context, q sdpCommand) error {
	sub := ms.subscriptions[sessionKey{q.Target, q.Sort}]
	if sub == nil {
		return ms.refuseUnknownSession("handle_sdp_answer")
	}
	return sub.applyAnswer(ctx, *q.SDP)
}

// refuseUnknownSession responds to an answer or a candidate for a media session that does not exist. The web frontend gets
// no error: its message has crossed webrtc_down, and it would show a connection failure until its user closes it.
func (ms *membership) refuseUnknownSession(code string) error {
	if ms.handler.isWebFrontend() {
		return nil
	}
	return refuse(code)
}

// sdpCandidate handles sdp_candidate.
func (ms *membership) sdpCandidate(ctx context.Context, q candidate) error {
	text := *q.Candidate.Text
	if len(text) > dialects.MaxCandidate || text != "" && !strings.HasPrefix(strings.TrimPrefix(text, "a="), "candidate:") {
		return refuse("invalid_candidate")
	}
	c := bridge.Candidate{Text: text, Index: *q.Candidate.Index}
	return ms.addCandidate(ctx, q.session, c, "invalid_candidate")
}

// endOfCandidates handles sdp_end_of_candidates.
func (ms *membership) endOfCandidates(ctx context.Context, q session) error {
	return ms.addCandidate(ctx, q, bridge.Candidate{Index: -1}, "invalid_end_of_candidates")
}

// addCandidate passes an ICE candidate to its peer connection, or refuses it with a code. Candidates for
// a queued publication are buffered, because the server has caused that delay (PROTOCOL.md 13.1).
func (ms *membership) addCandidate(ctx context.Context, q session, c bridge.Candidate, code string) error {
	var peer bridge.Peer
	if q.Target == ms.me.info().ID {
		p := ms.publications[q.Sort]
		if p == nil {
			return ms.refuseUnknownSession(code)
		}
		if p.peer == nil || ms.queue.waits(p.key()) {
			if len(p.early) < maxEarly {
				p.early = append(p.early, c)
			} else {
				ms.handler.conn.Refused() // only counted: the server has caused the delay (PROTOCOL.md 8.5)
			}
			return nil
		}
		peer = p.peer
	} else if sub := ms.subscriptions[sessionKey{q.Target, q.Sort}]; sub != nil {
		peer = sub.peer
	}
	if peer == nil {
		return ms.refuseUnknownSession(code)
	}
	err := peer.AddCandidate(ctx, c)
	if err != nil {
		ms.log().Debug("could not add ICE candidate", "peer", peer.ID(), "err", err)
	}
	if bridge.CodeOf(err) == bridge.BadRequest {
		return refuse(code)
	}
	return nil
}

// topicMute carries a mute request between k3k clients, with the force flag that bridge.MuteAsked lacks.
const topicMute = Name + "/mute"

// moderatorMute handles moderator_mute (PROTOCOL.md 8.5). The room applies a forced mute and lifts it immediately,
// because k3k clients expect that the muted participant can unmute.
func (ms *membership) moderatorMute(ctx context.Context, q moderatorMute) error {
	if !ms.me.info().Can.Has(bridge.MutingOthers) {
		return refuse(permissionError)
	}
	for _, id := range *q.Targets {
		m := ms.member(id)
		if m == nil {
			continue
		}
		if err := ms.mute(ctx, m, *q.Force); err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	return nil
}

func (ms *membership) mute(ctx context.Context, m *member, force bool) error {
	switch target := m.info(); {
	case target.Dialect != Name && force:
		return moderate.Mute(ctx, ms.session, target.ID, target.Shows)
	case target.Dialect != Name:
		return ms.session.Do(ctx, bridge.Mute{Targets: []bridge.ParticipantID{target.ID}, Track: bridge.Audio})
	case force: // the message below replaces the room's request
		if err := moderate.MuteOnce(ctx, ms.session, target.ID, target.Shows); err != nil {
			return err
		}
	}
	data, err := dialects.EncodeJSON(muteDoc{Issuer: ms.me.info().ID, Force: force})
	if err != nil {
		return err
	}
	return ms.session.Do(ctx, bridge.Send{To: m.info().ID, Topic: topicMute, Data: data})
}

// sendMuteRequest asks the client to turn its microphone off. The frontend 2.x has only the forced form.
func (ms *membership) sendMuteRequest(d muteDoc) error {
	if ms.usesLiveKit() {
		return ms.handler.send(nsLiveKit, "force_muted", forceMutedDoc{d.Issuer})
	}
	return ms.handler.send(nsMedia, "request_mute", d)
}

// onMuteAsked forwards a mute request from another dialect. The protocol has no such request for video.
func (ms *membership) onMuteAsked(_ context.Context, e bridge.MuteAsked) error {
	if e.Track != bridge.Audio {
		return nil
	}
	return ms.sendMuteRequest(muteDoc{Issuer: e.By, Force: e.Repeated || e.Enforced})
}

// onForceMuted sends a forced request_mute when the room has force-muted the client. It sends nothing if the
// moderator is a k3k client, which sends its own request.
func (ms *membership) onForceMuted(e bridge.PublicationChanged) error {
	p := ms.publications[sessionTypeOf(e.Pub.Source)]
	isOwn := p != nil && p.pub == e.Pub.ID || ms.usesLiveKit() && e.Pub.Source == bridge.Camera
	if !isOwn || e.Pub.Audio != bridge.ForceMuted {
		return nil
	}
	if ms.notices.IsMicrophoneDisabled() {
		return ms.muteDisabledMicrophone()
	}
	if by := ms.members.Get(e.By); by != nil && by.info().Dialect == Name {
		return nil
	}
	return ms.sendMuteRequest(muteDoc{Issuer: e.By, Force: true})
}

// grantPresenter handles grant_presenter_role.
func (ms *membership) grantPresenter(ctx context.Context, q presenters) error {
	return ms.permit(ctx, *q.IDs, func(m *member) (bridge.Permit, bool) {
		return bridge.Permit{Target: m.info().ID, Add: bridge.PublishScreen}, !m.isPresenter()
	})
}

// revokePresenter handles revoke_presenter_role. Moderators can always share their screen.
func (ms *membership) revokePresenter(ctx context.Context, q presenters) error {
	return ms.permit(ctx, *q.IDs, func(m *member) (bridge.Permit, bool) {
		return bridge.Permit{Target: m.info().ID, Remove: bridge.PublishScreen}, m.isPresenter() && !m.isModerator()
	})
}

func (ms *membership) permit(ctx context.Context, ids []bridge.ParticipantID, change func(*member) (bridge.Permit, bool)) error {
	if !ms.me.info().Can.Has(bridge.Managing) {
		return refuse(permissionError)
	}
	for _, id := range ids {
		m := ms.member(id)
		if m == nil {
			continue
		}
		if c, news := change(m); news {
			if err := ms.session.Do(ctx, c); err != nil && bridge.CodeOf(err) != bridge.NotFound {
				return err
			}
		}
	}
	return nil
}
