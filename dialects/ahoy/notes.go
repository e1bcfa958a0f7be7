package ahoy

import (
	"context"
	"regexp"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// The events in this file have no message in the protocol and are sent as chat messages, called notes (see
// docs/reference/dialects/ahoy.md).

// onChanged updates a participant. Only changes of the name and of the raised hand are announced.
func (ms *membership) onChanged(_ context.Context, e bridge.Changed) error {
	m := ms.participants.Edit(e.P.ID)
	if m == nil {
		return nil
	}
	defer ms.shareMember(m)
	before := m.info()
	if m != ms.me && before.Name != e.P.Name {
		if err := ms.rename(m, e.P); err != nil {
			return err
		}
	}
	m.update(ms, e.P) // the talking state is updated by Talking events instead
	if m == ms.me {
		return nil
	}
	if before.Name != "" && before.Name != e.P.Name {
		if err := ms.sendNote(m, bridge.NewNotice("notice.ahoy.renamed", "old", before.Name, "name", notice.Subject(e.P.Name))); err != nil {
			return err
		}
	}
	up, was := !e.P.Hand.IsZero(), before.Raised
	if e.Changes&bridge.HandChanged == 0 || up == was {
		return nil
	}
	if up {
		return ms.sendNote(m, bridge.NewNotice("notice.ahoy.handRaised", "name", notice.Subject(e.P.Name)))
	}
	return ms.sendNote(m, bridge.NewNotice("notice.ahoy.handLowered", "name", notice.Subject(e.P.Name)))
}

// noteSender returns the member and the name of the participant that caused a note. For an unknown participant it
// returns the client's own member and a placeholder name.
func (ms *membership) noteSender(id bridge.ParticipantID) (*member, bridge.Notice) {
	if m := ms.participants.Get(id); m != nil {
		return m, notice.Subject(m.info().Name)
	}
	return ms.me, notice.Subject("")
}

// onRecording names the participant that has started a recording. A recording service is hidden.
func (ms *membership) onRecording(_ context.Context, e bridge.Recording) error {
	if m := ms.participants.Get(e.By); m != nil && e.On {
		return ms.sendNote(m, bridge.NewNotice("notice.ahoy.recording", "name", notice.Subject(m.info().Name)))
	}
	return nil
}

// onKnocked sends a note about a participant in the waiting room. A client that is itself moved to the waiting
// room is disconnected, and waits when it joins again.
func (ms *membership) onKnocked(_ context.Context, e bridge.Knocked) error {
	if e.P.ID == ms.me.info().ID {
		return ms.sendKickAndClose(0)
	}
	if e.Gone {
		return nil
	}
	if e.P.NearBan {
		return ms.sendNote(ms.me, bridge.NewNotice("notice.ahoy.waitingNearBan", "name", notice.Subject(e.P.Name)))
	}
	return ms.sendNote(ms.me, bridge.NewNotice("notice.ahoy.waiting", "name", notice.Subject(e.P.Name)))
}

func (ms *membership) onMuteAsked(ctx context.Context, e bridge.MuteAsked) error {
	ms.publisher.confirmUnsharedAudio(ctx)
	if e.Enforced || e.Stopped {
		return nil // the feed has a notice
	}
	m, name := ms.noteSender(e.By)
	if e.Track == bridge.Video {
		return ms.sendNote(m, bridge.NewNotice("notice.ahoy.muteCamera", "name", name))
	}
	return ms.sendNote(m, bridge.NewNotice("notice.ahoy.muteMicrophone", "name", name))
}

// webUITransaction matches the transaction IDs of ahoy-ui. Those of ahoy-js contain a decimal point.
var webUITransaction = regexp.MustCompile(`^[0-9A-Za-z]{32}$`)

// showNotice sends a chat message from the server. Its sender joins for this one message, because ahoy-js drops
// messages of unknown members. ahoy-ui accepts them, and would add a line for each join and leave.
func (ms *membership) showNotice(_ context.Context, n notice.Notice) error {
	// A forced mute is also a MEDIA_event, which ahoy-ui does not tell from a mute that its user can undo.
	isShownOtherwise := n.Topic == notice.ForcedMute && !ms.handler.isWebUI || n.Topic == notice.Mute && ms.handler.wantsSessionEvents
	if !ms.handler.cfg.Notes || isShownOtherwise {
		return nil
	}
	message, err := wrapChat(ms.handler.conn.FormatNotice(n.Value))
	if err != nil {
		return err
	}
	m := ms.syntheticMember(notice.NewSender(notice.ServerName))
	if !ms.handler.isWebUI {
		err = ms.sendJoin(m)
	} else if n.Lasting {
		err = ms.replaceMarker(n)
	}
	if err != nil {
		return err
	}
	if err := ms.handler.send("CHAT_MESSAGE_indication", &chatIndication{From: m.ref(), Message: message, Notice: true}); err != nil || ms.handler.isWebUI {
		return err
	}
	return ms.sendLeave(m)
}

// replaceMarker shows a lasting notice as a member's name, because ahoy-ui hides its chat in a narrow window.
func (ms *membership) replaceMarker(n notice.Notice) error {
	left, joined := ms.markers.Replace(ms.handler.conn, n)
	if left != nil {
		if err := ms.sendLeave(ms.syntheticMember(*left)); err != nil {
			return err
		}
	}
	if joined == nil {
		return nil
	}
	m := ms.syntheticMember(*joined)
	if err := ms.sendJoin(m); err != nil {
		return err
	}
	// ahoy-ui cannot request the room's media while it has a member without a MEDIA_indication.
	audio, video := m.tracks(noMedia())
	return ms.handler.send("MEDIA_indication", &mediaIndication{Member: m.ref(), Audio: audio, Video: video})
}

func (ms *membership) syntheticMember(p bridge.Participant) *member {
	m := &member{lastSent: noMedia()}
	m.update(ms, p)
	return m
}

// failureNoteGap is the minimum time between two notes about failures. One request can fail for every member of a
// conference.
const failureNoteGap = time.Second

// noteFailure sends a note that a request has failed after its 200 response. The protocol has no message for that.
func (ms *membership) noteFailure(what bridge.Notice, cause error) error {
	if !dialects.IsServerFailure(cause) {
		return nil
	}
	ms.handler.conn.Refused()
	if time.Since(ms.lastFailure) < failureNoteGap {
		return nil
	}
	ms.lastFailure = time.Now()
	return ms.sendNote(ms.me, bridge.NewNotice("notice.withDetail", "what", what, "detail", cause))
}

// noteRefusal sends a notice about a refused request to ahoy-ui, which reads no response during a conference. The
// page sends MEDIA_request by itself, also for a member that has just left.
func (h *connHandler) noteRefusal(ctx context.Context, request string, cause error) error {
	if !h.isWebUI || h.membership == nil || request == mediaRequest {
		return nil
	}
	value := notice.Refused(bridge.ReasonOf(cause))
	if request == chatRequest {
		value = notice.Undelivered(cause)
	}
	return h.membership.showNotice(ctx, notice.Notice{Value: value})
}
