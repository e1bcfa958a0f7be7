package livekit

import (
	"context"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// errNotOpen is the status of a peering that Settings.OpenRooms does not allow.
const errNotOpen = "the room is not federated, because a client has created it by name; define the room, or list it in livekit[].open_rooms"

// exportRules are the room's rules that all puppets of a peering apply. They are not modified.
type exportRules struct {
	accessReport
	readers, subscribers []string    // without Open, the identities that get messages and media
	recording            bridge.Info // only the fields that Records and WillStream read
	viewers              string      // the value of attrViewers
	guarded              bool        // see bridge.Info.IsGuarded
}

// imported reports whether a participant comes from this peering's server.
func (p *peering) imported(who bridge.Participant) bool {
	server, remote := federated(who)
	return remote && server == p.server.Name
}

// checkOpen blocks a peering by which any client could enter the LiveKit room without the operator's consent.
func (p *peering) checkOpen() {
	r := p.room
	exposedByRule := p.origin == ByRule && r.info.Public
	switch {
	case !exposedByRule || r.federation.cfg.Dev || matchesRules(p.server.OpenRooms, r.id):
		p.blocked = time.Time{}
	case p.blocked.IsZero():
		p.blocked = time.Now()
		r.log.Warn(errNotOpen, "livekit", p.server.Name)
	}
}

// mayRefuse reports whether the room may refuse a newcomer.
func (r *room) mayRefuse() bool {
	return r.info.IsGuarded() || r.info.Max > 0 && len(r.people) >= r.info.Max
}

func (p *peering) roomView() roomView {
	r := p.room
	v := roomView{
		info: r.info, links: p.otherLinks(), incoming: p.incomingLinks(), names: map[bridge.ParticipantID]string{},
		guarded: r.mayRefuse(), sessions: map[bridge.ParticipantID]int64{},
		exported: map[bridge.ParticipantID]bool{}, proven: map[bridge.ParticipantID]bool{{}: !r.unproven},
	}
	for id, who := range r.people {
		if exported := p.exports(who); exported || !who.IsRemote() {
			v.exported[id], v.names[id], v.sessions[id] = exported, who.ViewerName(), who.SessionStart()
		}
		if who.Proven {
			v.proven[id] = true
		}
	}
	for _, pub := range r.pubs {
		isPrivate := pub.IsPrivateCall(r.people[pub.Owner].Shows) && len(pub.Audience.Audio) > 0
		v.hasPrivateCall = v.hasPrivateCall || isPrivate && v.exported[pub.Owner]
	}
	for _, o := range r.peerings {
		if o != p && o.server.Transit && o.server.Export != exportNone {
			v.addTransit(o.access)
		}
	}
	return v
}

func (v *roomView) addTransit(to accessReport) {
	v.transitRecorded, v.transitStreamed = v.transitRecorded || to.Recording, v.transitStreamed || to.Stream != 0
}

// applyAccess stores the roster's report.
func (p *peering) applyAccess(report accessReport) {
	p.accessAt = time.Now()
	if p.access, p.room.dirty = report, true; report.Site != "" {
		p.room.federation.sites.Store(p.server.Name, report.Site)
	}
}

// expireAccess ends the permissions of a report that the roster has not repeated. Its restrictions stay.
func (p *peering) expireAccess(now time.Time) {
	if now.Sub(p.accessAt) > accessTime {
		p.access.Ready, p.access.Open, p.access.Hidden = false, false, nil
	}
}

// withdrawAccess sends an empty report to all nodes, even if the actor is stopping.
func (p *peering) withdrawAccess() {
	r := p.room
	if p.access = (accessReport{}); r.session == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), lastSendTime)
	defer cancel()
	for _, to := range []bridge.ParticipantID{{}, r.session.At.Self.ID} { // this node may have an unread report too
		// After an error, the previous report expires.
		_ = r.session.Do(ctx, bridge.Send{To: to, Topic: topicAccess, Data: nodeMessage{Server: p.server.Name}.encode()})
	}
}

// updateRules passes the room's current rules to the puppets.
func (p *peering) updateRules() {
	p.storeRules(&p.rules, nil)
	if !p.server.Transit {
		return
	}
	var refused []bridge.ParticipantID // by the servers from which the participants in transit come
	for _, o := range p.room.peerings {
		refused = append(refused, o.access.Absent...)
	}
	p.storeRules(&p.transitRules, slices.DeleteFunc(refused, func(id bridge.ParticipantID) bool { return !p.imported(p.room.people[id]) }))
}

func (p *peering) storeRules(into *atomic.Pointer[exportRules], refused []bridge.ParticipantID) {
	info := p.room.info
	next := &exportRules{accessReport: p.access, guarded: info.IsGuarded(), recording: bridge.Info{
		Settings: bridge.Settings{Consent: info.Consent, NoChat: info.NoChat}, Recording: info.Recording, Stream: info.Stream,
	}}
	if !p.server.Import { // there is no roster
		next.accessReport = accessReport{Ready: true, Open: true}
	} else {
		next.viewers = p.listViewers(refused)
	}
	if next.Open = next.Open && len(refused) == 0; !next.Open {
		next.readers, next.subscribers = slices.Clone(next.Hidden), slices.Clone(next.Hidden)
		for _, who := range p.room.people {
			if !p.imported(who) || slices.Contains(refused, who.ID) {
				continue
			}
			if next.readers = append(next.readers, who.Attrs[attrIdentity]); who.Can.Has(bridge.Subscribing) {
				next.subscribers = append(next.subscribers, who.Attrs[attrIdentity])
			}
		}
		slices.Sort(next.readers)
		slices.Sort(next.subscribers)
	}
	if !reflect.DeepEqual(next, into.Load()) {
		into.Store(next)
	}
}

// listViewers returns the value of attrViewers: the admitted participants, if any other is or may be refused.
func (p *peering) listViewers(refused []bridge.ParticipantID) string {
	if !p.room.mayRefuse() && !p.access.Refuses && len(refused) == 0 {
		return ""
	}
	var names []string
	for _, who := range p.room.people {
		if p.imported(who) && !slices.Contains(refused, who.ID) {
			names = append(names, who.Attrs[attrIdentity])
		}
	}
	slices.Sort(names)
	return bridge.EncodeViewers(names)
}

// excludeRemoved stops sending to a LiveKit participant that a moderator has removed, before the roster reports it.
func (r *room) excludeRemoved(e bridge.Left) {
	for _, p := range r.peerings {
		if e.Reason == bridge.ByModerator && p.imported(e.P) {
			p.access.Open = false
		}
	}
}

// mirrorRecording makes the actor one of the room's recorders while a LiveKit room is being recorded or streamed, so that all
// dialects announce that and collect the answers.
func (r *room) mirrorRecording() {
	var recorded, streamed bool
	for _, p := range r.peerings {
		recorded, streamed = recorded || p.isRecorded(), streamed || p.isStreamed()
	}
	on := recorded || streamed
	if recorded && !r.mirrorSubjects() || on && !r.mirrorStream(recorded, streamed) || on == r.mirrors {
		return
	}
	err := r.tryCommand(bridge.Record{On: on})
	if err != nil && r.session != nil {
		r.log.Warn("announcing a remote recording failed", "recording", on, "err", err)
	}
	if !isRetryable(err) {
		r.mirrors = on
	}
}

// connectPuppet sets the callbacks by which a puppet reaches the room.
func (p *peering) connectPuppet(one *puppet, who bridge.Participant) {
	r := p.room
	one.rules, one.origin = &p.rules, p.originAttrs(who)
	if who.IsRemote() {
		one.rules, one.transit = &p.transitRules, true
	}
	one.notify = func(n bridge.Notice) { r.postNotice(one.server.Name, one.id, n) }
	one.toRoster = func(topic string, n nodeMessage) { r.call(func() { p.sendToRoster(topic, n) }) }
	one.onCaption = func(in dataPacket) { p.receivePuppetCaption(one, in) }
	if isLiveKitClient(who) {
		one.onPacket = func(packet dataPacket) {
			p.receivePacket(inboundPacket{dataPacket: packet, to: one.id, at: time.Now()})
		}
	}
}
