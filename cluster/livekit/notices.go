package livekit

import (
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

// The notices of a federated room. They read the same on both servers.
const (
	noticeRefused     bridge.NoticeKind = "notice.federation.refused"
	noticeUnconnected bridge.NoticeKind = "notice.federation.unconnected"
	noticeDeleted     bridge.NoticeKind = "notice.federation.deleted"
	noticeForceMuted  bridge.NoticeKind = "notice.federation.forceMuted"
	noticeGap         bridge.NoticeKind = "notice.federation.gap"
	noticeLostChat    bridge.NoticeKind = "notice.federation.lostChat"
	noticeLostData    bridge.NoticeKind = "notice.federation.lostData"
)

// postNotice sends a puppet's notice to its participant. Any goroutine may call it.
func (r *room) postNotice(server string, to bridge.ParticipantID, n bridge.Notice) {
	r.post(func() { r.sendNotice(bridge.PollSite{Server: server}, n, to) })
}

func (r *room) sendNotice(from bridge.PollSite, n bridge.Notice, to ...bridge.ParticipantID) {
	for _, id := range to {
		for _, c := range from.RelayNotice(n, id) {
			r.do(c)
		}
	}
}

// noticeStream is the chat message that carries a notice to some participants of the other server.
type noticeStream struct {
	id, text string
	to       []string
	attrs    map[string]string
}

// buildNoticeStreams returns the messages for a notice. A Dragoman gets the English text and the value, which it
// translates for each user. LiveKit's own clients get the site's first language. Agents get nothing, because they would respond.
func (r *roster) buildNoticeStreams(n bridge.Notice, members []*remoteMember, toDragoman bool) (streams []noticeStream) {
	text, value := catalog.English().Format(n), n.EncodeForSite()
	var clients []string
	for _, m := range members {
		switch to := m.info.identity; {
		case m.info.kind == livekit.ParticipantInfo_AGENT:
		case m.info.isPuppet():
			key := r.who.attrs[attrNoticeKey]
			id := signNotice(key, uuid.NewString(), to, text)
			attrs := map[string]string{streamNotice: "true", streamNoticeValue: value, streamNoticeSignature: signNoticeValue(key, id, value)}
			streams = append(streams, noticeStream{id, text, []string{to}, attrs})
		default:
			clients = append(clients, to)
		}
	}
	attrs := map[string]string{streamNotice: "true"}
	if toDragoman {
		attrs[streamNoticeValue] = value
	} else {
		text = r.language.Format(n)
	}
	for part := range slices.Chunk(clients, 100) { // every packet repeats its destinations
		streams = append(streams, noticeStream{uuid.NewString(), text, part, attrs})
	}
	return streams
}

// notifyRemote sends a notice as a chat message of the observer.
func (r *roster) notifyRemote(n bridge.Notice, members ...*remoteMember) {
	conn := r.conn
	if conn == nil {
		return
	}
	streams := r.buildNoticeStreams(n, members, isDragoman(conn))
	if len(streams) == 0 {
		return
	}
	deadline := time.Now().Add(sayTime)
	send := func() { // the first message blocks while the SDK connects its publisher
		for _, s := range streams {
			if err := r.sendNoticeStream(conn, s, deadline); err != nil {
				r.count.dropped.Add(1)
				r.log.Info("could not send a notice to LiveKit", "err", r.server.scrub(err, ""))
			}
		}
	}
	select {
	case r.notices <- send:
	default:
		r.count.dropped.Add(1)
	}
}

// sendNoticeStream retries until the deadline, because a lasting notice is sent only once, and the SDK waits only connectTime for
// its publisher.
func (r *roster) sendNoticeStream(conn *lksdk.Room, s noticeStream, deadline time.Time) error {
	for {
		err := streamText(conn, s.id, s.text, time.Now(), s.to, s.attrs)
		isFinal := err == nil || time.Now().After(deadline) || conn.ConnectionState() == lksdk.ConnectionStateDisconnected
		if isFinal || !bridge.Sleep(r.ctx, tickTime) {
			return err
		}
	}
}

// The subjects of lasting notices.
const (
	aboutAdmission = iota
	aboutRecording
	aboutStream
	aboutEncryption
	aboutForcedMute
	aboutMicrophones
	aboutScreens
	aboutAgents
	aboutPrivateCall
	noticeSubjects
)

// noticeState holds a participant's latest notice about each subject.
type noticeState [noticeSubjects]bridge.Notice

// endingNotices holds the notices that end a state, for the subjects that have one.
var endingNotices = noticeState{
	aboutAdmission:   bridge.NewNotice("notice.federation.admitted"),
	aboutRecording:   bridge.NewNotice("notice.federation.recordingEnded"),
	aboutStream:      bridge.NewNotice("notice.federation.streamEnded"),
	aboutMicrophones: bridge.NewNotice("notice.microphones.enabled").AsRemote(),
	aboutScreens:     bridge.NewNotice("notice.screens.allowed").AsRemote(),
	aboutAgents:      bridge.NewNotice("notice.agents.gone").AsRemote(),
}

// change moves to the next state, and returns the notices to send. A zero entry ends the previous notice.
func (s *noticeState) change(next noticeState) (notices []bridge.Notice) {
	for i, ending := range endingNotices {
		switch {
		case next[i].Equal(s[i]):
		case !next[i].IsZero():
			notices = append(notices, next[i])
		case !ending.IsZero():
			notices = append(notices, ending)
		}
	}
	*s = next
	return notices
}

// noticesFor returns the notices that apply to a LiveKit participant.
func (r *roster) noticesFor(m *remoteMember, refusedSites map[string]bool, hasPrivateCall bool) (s noticeState) {
	if !m.isInside() {
		if s = m.noticed; m.isRefused() {
			s[aboutAdmission] = bridge.NewNotice(noticeRefused)
		}
		return s
	}
	if m.info.isPuppet() && m.mayReceive() && refusedSites[installationOf(m.info.attrs)] {
		s[aboutAdmission] = bridge.NewNotice("notice.federation.siteRefused")
	}
	if r.view.needsConsent() {
		s[aboutRecording] = bridge.NewNotice("notice.federation.excluded")
		if m.consent == bridge.ConsentYes {
			s[aboutRecording] = bridge.NewNotice("notice.federation.included")
		}
	}
	s[aboutStream] = r.streamNotice(m)
	if agents := r.view.info.DescribeAgents(); !agents.IsZero() {
		s[aboutAgents] = bridge.NewNotice("notice.federation.agents", "agents", agents)
	}
	if hasPrivateCall || !m.noticed[aboutPrivateCall].IsZero() { // later calls get no further notice
		s[aboutPrivateCall] = bridge.NewNotice("notice.privateCall").AsRemote()
	}
	if m.attrs[attrEncrypted] != "" {
		s[aboutEncryption] = bridge.NewNotice("notice.federation.encrypted")
	}
	if m.isScreenLimited() {
		s[aboutScreens] = bridge.NewNotice("notice.screens.limited").AsRemote()
	}
	if m.microphones.Disables(bridge.Participant{ID: m.id}) {
		s[aboutMicrophones] = bridge.NewNotice("notice.microphones.disabled").AsRemote()
	} else if len(m.forcedTracks()) > 0 {
		s[aboutForcedMute] = bridge.NewNotice(noticeForceMuted)
	}
	return s
}

// privateCallDelay lets a call that is about to join the meeting do so without a notice.
const privateCallDelay = 3 * time.Second

// trackPrivateCall reports whether the local room has had a private call for privateCallDelay.
func (r *roster) trackPrivateCall(now time.Time) bool {
	if !r.view.hasPrivateCall {
		r.privateCallSince = time.Time{}
		return false
	}
	if r.privateCallSince.IsZero() {
		r.privateCallSince = now
	}
	return now.Sub(r.privateCallSince) >= privateCallDelay
}

// noticeBatch is a notice with all its recipients.
type noticeBatch[T any] struct {
	notice bridge.Notice
	to     []T
}

// addRecipient adds a recipient to the batch of each notice.
func addRecipient[T any](batches []noticeBatch[T], to T, notices []bridge.Notice) []noticeBatch[T] {
	for _, n := range notices {
		if i := slices.IndexFunc(batches, func(b noticeBatch[T]) bool { return b.notice.Equal(n) }); i >= 0 {
			batches[i].to = append(batches[i].to, to)
		} else {
			batches = append(batches, noticeBatch[T]{n, []T{to}})
		}
	}
	return batches
}

// syncNotices notifies the participants of both sides whose situation has changed.
func (r *roster) syncNotices(now time.Time) {
	var remote []noticeBatch[*remoteMember]
	var encrypted bridge.Notice
	refusedSites, hasPrivateCall := r.refusedInstallations(), r.trackPrivateCall(now)
	for _, m := range r.members {
		if !r.isConnected() {
			break
		}
		r.renewStreamNotice(m)
		remote = addRecipient(remote, m, m.noticed.change(r.noticesFor(m, refusedSites, hasPrivateCall)))
		r.confirmStreamNotice(m)
		remote = addRecipient(remote, m, m.takeActivityNotices())
		if !m.noticed[aboutEncryption].IsZero() {
			encrypted = bridge.NewNotice("notice.federation.cannotDecrypt")
		}
	}
	for _, b := range remote {
		r.notifyRemote(b.notice, b.to...)
	}
	var local []noticeBatch[bridge.ParticipantID]
	for id, l := range r.locals {
		next := noticeState{aboutEncryption: encrypted}
		if l.isAbsent(now) {
			next = noticeState{aboutAdmission: r.admissionNotice(l, now)}
		}
		local = addRecipient(local, id, l.noticed.change(next))
	}
	for _, b := range local {
		r.notifyLocal(b.notice, b.to)
	}
}

// reportGap notifies both sides after a new connection, because LiveKit does not repeat the messages since the old one.
func (r *roster) reportGap() {
	var members []*remoteMember
	for _, m := range r.members {
		if m.isInside() {
			members = append(members, m)
		} else if m.isRefused() {
			m.noticed[aboutAdmission] = bridge.Notice{} // the old connection may have lost that notice
		}
	}
	if len(members) > 0 {
		r.notifyRemote(bridge.NewNotice(noticeGap), members...)
		r.notifyLocal(bridge.NewNotice(noticeGap), slices.Collect(maps.Keys(r.locals)))
	}
}
