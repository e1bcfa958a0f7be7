package livekit

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

const (
	accessTime = 3 * repeatTime   // an accessReport expires after this
	absentTime = 10 * time.Second // a participant whose puppet is not in the LiveKit room by then is notified
	relayTime  = 2 * time.Second  // interval of ListParticipants calls while other federations need to be allowed
)

// roomView is the room actor's state that the roster needs. It is not modified.
type roomView struct {
	info            bridge.Info
	guarded         bool                            // the room may refuse a newcomer
	exported        map[bridge.ParticipantID]bool   // for each participant that can receive this peering: whether it needs a puppet
	proven          map[bridge.ParticipantID]bool   // the actors that may moderate in LiveKit; zero stands for a hidden one
	links           map[string]bool                 // see otherLinks
	incoming        map[string]bool                 // see incomingLinks
	names           map[bridge.ParticipantID]string // see bridge.Participant.ViewerName
	sessions        map[bridge.ParticipantID]int64  // see bridge.Participant.SessionStart
	transitRecorded bool                            // the members are forwarded to a server that records
	transitStreamed bool                            // or that streams
	hasPrivateCall  bool
}

// needsConsent reports whether a recording outside their own server would include the members.
func (v roomView) needsConsent() bool {
	return v.info.IsRecorded() && (!v.info.RemoteRecording || v.transitRecorded)
}

// localMember is the standing of a local participant in the LiveKit room.
type localMember struct {
	admitted  bool
	sees      bool      // it is admitted, or its puppet is only reconnecting
	refused   bool      // its puppet has reported a refusal or a waiting room
	rejected  bool      // the same for notices; an outdated listing of a removed puppet does not reset it
	confirmed time.Time // when its puppet reported its admission, which LiveKit announces up to 3 s later
	since     time.Time // when it joined, or was last admitted
	session   int64     // the one that has got noticed
	noticed   noticeState
}

// isAbsent reports whether the participant is outside the LiveKit room, and not merely connecting.
func (l *localMember) isAbsent(now time.Time) bool {
	return !l.admitted && (l.refused || now.Sub(l.since) > absentTime)
}

// accessReport is the roster's state that the puppets of all nodes need.
type accessReport struct {
	Ready     bool                   `json:"ready,omitempty"`     // the local room lists all admitted LiveKit participants
	Open      bool                   `json:"open,omitempty"`      // the whole LiveKit room may receive
	Recording bool                   `json:"recording,omitempty"` // the LiveKit room is being recorded
	Hidden    []string               `json:"hidden,omitempty"`    // hidden participants that may receive without Open
	Absent    []bridge.ParticipantID `json:"absent,omitempty"`    // see localMember.isAbsent
	Refuses   bool                   `json:"refuses,omitempty"`   // the local room has refused or removed a LiveKit participant
	Site      string                 `json:"site,omitempty"`      // see Federation.siteOf
	Subjects  bridge.Subjects        `json:"subjects,omitempty"`  // with Recording: the local participants that it can capture
	Stream    bridge.StreamID        `json:"stream,omitempty"`    // of a Dragoman's room that is public
}

// setView passes the room's state to the roster. Only the room actor calls it.
func (r *roster) setView(v roomView) {
	r.nextView.Store(&v)
	signal(r.viewed)
}

func (r *roster) isConnected() bool {
	_, lost := r.feed.lostAt()
	return r.conn != nil && !lost && !r.outage.isRunning()
}

// syncLocals determines which local participants may receive the LiveKit room: those whose puppets are listed there
// and may subscribe. While the observer is disconnected, listed is nil and admissions stay valid.
func (r *roster) syncLocals(listed map[bridge.ParticipantID]bool, now time.Time) {
	maps.DeleteFunc(r.locals, func(id bridge.ParticipantID, _ *localMember) bool {
		_, present := r.view.exported[id]
		return !present
	})
	r.except = nil
	for id, exported := range r.view.exported {
		l := r.localMember(id, now)
		if session := r.view.sessions[id]; session != l.session { // a new session gets the notices again
			l.session, l.noticed = session, noticeState{}
		}
		subscribes, isListed := listed[id]
		if isListed {
			l.confirmed, l.refused = time.Time{}, !subscribes
			l.rejected = l.rejected || !subscribes
		}
		l.admitted = !exported || subscribes || now.Sub(l.confirmed) < earlyTime || listed == nil && l.admitted
		l.sees = l.admitted || l.sees && !l.isAbsent(now)
		if l.admitted {
			l.since = now
		} else {
			r.except = append(r.except, id)
		}
	}
	slices.SortFunc(r.except, func(a, b bridge.ParticipantID) int { return bytes.Compare(a.Bytes(), b.Bytes()) })
}

// memberAttrs returns a member's attributes in the local room. They hide it from the local participants that its server
// has refused, and also from newcomers while that server may refuse them.
func (r *roster) memberAttrs(m *remoteMember) map[string]string {
	attrs := m.info.localAttrs(r.server.Name)
	if isDragoman(r.conn) && !m.info.isPuppet() {
		attrs[bridge.AttrImportedFrom] = r.remoteLink()
	}
	var third string // the list of a third installation
	if m.info.isPuppet() && isDragoman(r.conn) {
		third = m.info.attrs[attrViewers]
	}
	restricted := third != "" || r.isRemoteGuarded() ||
		slices.ContainsFunc(r.except, func(id bridge.ParticipantID) bool { return r.locals[id].isAbsent(time.Now()) })
	if !restricted {
		return attrs
	}
	var names []string
	for id, l := range r.locals {
		if l.sees && (!r.view.exported[id] || bridge.AllowsViewer(third, puppetIdentity(r.cluster, id))) {
			names = append(names, r.view.names[id])
		}
	}
	slices.Sort(names)
	attrs[bridge.AttrViewers] = bridge.EncodeViewers(names)
	return attrs
}

func (r *roster) localMember(id bridge.ParticipantID, now time.Time) *localMember {
	if r.locals[id] == nil {
		r.locals[id] = &localMember{since: now}
	}
	return r.locals[id]
}

// isOutside reports whether LiveKit has admitted no local participant. The room then must not learn who is there.
func (r *roster) isOutside() bool { return len(r.except) == len(r.locals) }

// handleAdmission applies a puppet's report.
func (r *roster) handleAdmission(n nodeMessage, now time.Time) {
	l := r.localMember(n.From, now)
	l.rejected = !n.Admitted
	if l.refused, l.confirmed = !n.Admitted, (time.Time{}); n.Admitted {
		l.confirmed, r.reportedAt = now, time.Time{} // the puppet's node may have no report yet
	}
	awaitsConnection := r.conn == nil && (r.idle || !r.next.IsZero())
	if n.Admitted && awaitsConnection { // the server is back
		r.idle, r.next = false, now
	}
	r.sync(now)
}

// isOpen reports whether every participant of the LiveKit room may receive. LiveKit's server lets a newcomer receive
// for up to 3 s before it announces it, so there the room must also be willing to admit any newcomer.
func (r *roster) isOpen() bool {
	for _, m := range r.members {
		if !m.mayReceive() {
			return false
		}
	}
	return isDragoman(r.conn) || !r.view.guarded
}

// installationOf identifies the installation of a puppet or an observer.
func installationOf(attrs map[string]string) string {
	sites := attrs[attrSites]
	return attrs[attrCluster] + "/" + sites[strings.LastIndexByte(sites, ',')+1:]
}

// allowedHidden returns the recorders, which are announced, and the observers of the other federations whose
// participants are all admitted. It also reports whether there is another federation.
func (r *roster) allowedHidden() (identities []string, shared bool) {
	admitted := map[string]bool{}
	for _, m := range r.members {
		if m.info.isPuppet() {
			key := installationOf(m.info.attrs)
			others, seen := admitted[key]
			admitted[key] = (others || !seen) && m.mayReceive()
		}
	}
	for identity, p := range r.listing {
		can := p.GetPermission()
		observer := can.GetHidden() && !can.GetCanUpdateMetadata() && admitted[installationOf(p.Attributes)]
		if observer || can.GetRecorder() || p.Kind == livekit.ParticipantInfo_EGRESS { //nolint:staticcheck // tokens set this permission
			identities = append(identities, identity)
		}
	}
	slices.Sort(identities)
	return identities, len(admitted) > 0
}

// refusedInstallations returns the other federations of which a participant may not receive. Their observers, which
// serve all of their participants, get no media.
func (r *roster) refusedInstallations() map[string]bool {
	refused := map[string]bool{}
	for _, m := range r.members {
		triedToJoin := m.session != nil || m.refused
		if m.info.isPuppet() && !m.mayReceive() && triedToJoin {
			refused[installationOf(m.info.attrs)] = true
		}
	}
	return refused
}

// reportAccess sends the accessReport if it has changed, and repeats it for nodes that have missed it.
func (r *roster) reportAccess(now time.Time) {
	report := accessReport{Recording: r.reported.Recording && len(r.members) > 0, Site: r.reported.Site, Subjects: r.reported.Subjects}
	if len(r.members) > 0 {
		report.Stream = r.reported.Stream
	}
	if r.isConnected() {
		_, _, report.Stream = r.splitMetadata()
		report.Ready = !r.isOutside()
		report.Open, report.Recording = report.Ready && r.isOpen(), r.conn.IsRecording()
		report.Subjects = r.readSubjects() // after IsRecording, because the list outlasts a recording
		if site := r.conn.ServerInfo().GetDebugInfo(); isDragoman(r.conn) && validName(site) {
			report.Site = site
		}
	}
	report.Refuses = slices.ContainsFunc(slices.Collect(maps.Values(r.members)), (*remoteMember).isRefused)
	var shared bool
	if report.Hidden, shared = r.allowedHidden(); shared && !report.Open && r.list.Sub(now) > relayTime {
		r.list = now.Add(relayTime)
	}
	for _, id := range r.except {
		if r.locals[id].isAbsent(now) {
			report.Absent = append(report.Absent, id)
		}
	}
	if !reflect.DeepEqual(report, r.reported) || now.Sub(r.reportedAt) > repeatTime {
		r.reported, r.reportedAt = report, now
		r.toActor(topicAccess, nodeMessage{Server: r.server.Name, Access: report})
	}
}
