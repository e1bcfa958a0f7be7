package livekit

import (
	"context"
	"crypto/rand"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/bridge/transcription"
	"dragoman/media"
)

// peering is this node's state for a local room and the LiveKit room that it is peered with. The room actor's
// goroutine owns it.
type peering struct {
	room       *room
	server     *server
	remoteRoom string
	origin     Origin
	roster     *roster // nil if the roster does not run on this node
	puppets    map[bridge.ParticipantID]*puppet
	wanted     int
	full       bool // max_puppets is reached

	blocked      time.Time // since when checkOpen refuses the peering; zero if it does not
	paused       bool      // blocked or redundant, so it has no connections
	sharedSite   string    // see shareSite
	access       accessReport
	accessAt     time.Time
	removalsAt   time.Time // see repeatRemovals
	rules        atomic.Pointer[exportRules]
	transitRules atomic.Pointer[exportRules]              // for the puppets of imported participants
	early        map[bridge.ParticipantID][]inboundPacket // by recipient

	transcriptions map[bridge.ParticipantID]*transcription.Reader // by recipient; zero: the whole room

	views   *views // nil until this node needs media from LiveKit
	index   atomic.Pointer[trackIndex]
	gone    traffic // traffic of closed puppets
	counted traffic // traffic already added to the counters

	speaking []string // the last reported active speakers
	spoken   time.Time
}

func newPeering(r *room, w desiredPeering) *peering {
	return &peering{
		room: r, server: w.server, remoteRoom: w.remoteRoom, transcriptions: map[bridge.ParticipantID]*transcription.Reader{},
		puppets: map[bridge.ParticipantID]*puppet{}, early: map[bridge.ParticipantID][]inboundPacket{},
	}
}

// reconcile starts and stops the roster and the puppets as needed.
func (p *peering) reconcile(runs bool, sits map[bridge.ParticipantID]bool) {
	p.checkOpen()
	redundant := p.isRedundant()
	if redundant && runs {
		p.shareSite()
	} else {
		p.sharedSite = "" // the end of a meeting deletes the document
	}
	if p.paused = !p.blocked.IsZero() || redundant; p.paused {
		p.access = accessReport{}
	}
	p.syncRoster(runs)
	p.updateRules()
	p.syncPuppets(runs, sits)
	for to := range p.early {
		p.deliverEarlyPackets(to)
	}
}

func (p *peering) syncRoster(runs bool) {
	company := false // the room has a participant who is not from LiveKit
	for _, who := range p.room.people {
		_, remote := federated(who)
		company = company || !remote
	}
	switch seats := p.server.Import && company && !p.paused; {
	case p.roster == nil && seats && runs:
		p.startRoster()
	case p.roster != nil && !runs:
		p.endRoster(true)
	case p.roster != nil && !seats:
		p.endRoster(false)
	}
	if p.roster != nil {
		p.roster.setView(p.roomView())
	}
}

func (p *peering) startRoster() {
	f := p.room.federation
	p.roster = &roster{
		server: p.server, host: f.cfg.Host, room: p.room.id, remoteRoom: p.remoteRoom, cluster: f.cfg.Cluster, count: &f.count,
		log: p.room.log.With("livekit", p.server.Name, "theirs", p.remoteRoom),
		who: p.observer(rosterName), site: f.cfg.Site, language: f.cfg.Language,
		toActor: func(topic string, n nodeMessage) { p.room.call(func() { p.handleRosterMessage(topic, n) }) },
		notifyLocal: func(n bridge.Notice, to []bridge.ParticipantID) {
			p.room.call(func() { p.room.sendNotice(bridge.PollSite{Server: p.server.Name}, n, to...) })
		},
	}
	p.roster.onCaption = func(in dataPacket) { p.receiveCaption(in, bridge.ParticipantID{}) }
	p.roster.who.kind = livekit.ParticipantInfo_AGENT // only agents can send captions
	p.roster.who.grant.SetCanPublishData(true)        // for notices and captions
	p.roster.who.attrs[attrNoticeKey] = rand.Text()
	p.roster.nextView.Store(new(p.roomView()))
	p.roster.start(f.ctx, &f.tasks)
}

// rosterName distinguishes the roster's connection in observerIdentity.
const rosterName = "observer"

// observer returns the token contents of one of this node's hidden connections.
func (p *peering) observer(name string) identity {
	cfg := p.room.federation.cfg
	return identity{
		id: observerIdentity(cfg.Cluster, cfg.Node, p.room.id, name), name: "Server", grant: observerGrant(p.remoteRoom),
		attrs: map[string]string{attrCluster: cfg.Cluster, attrSites: cfg.Site, attrSubjects: "1", attrStream: "1"},
	}
}

// endRoster stops the roster. moved means that another node now runs the room.
func (p *peering) endRoster(moved bool) {
	if moved {
		p.roster.yield()
	} else {
		p.withdrawAccess()
		p.roster.close()
	}
	p.roster = nil
}

// syncPuppets gives each exported participant of this node a puppet, and closes the other puppets. The players of
// an entry may be on several nodes, so the node that runs the room exports it.
func (p *peering) syncPuppets(runs bool, sits map[bridge.ParticipantID]bool) {
	want := map[bridge.ParticipantID]bool{}
	for id, who := range p.room.people {
		want[id] = (sits[id] || runs && who.Players > 0) && p.exports(who)
	}
	p.wanted = 0
	for id, ok := range want {
		if ok {
			p.wanted++
			p.updatePuppet(p.room.people[id])
		}
	}
	for id := range p.puppets {
		if !want[id] {
			p.removePuppet(id)
		}
	}
}

// exports reports whether a participant should appear in the LiveKit room.
func (p *peering) exports(who bridge.Participant) bool {
	server, remote := federated(who)
	switch {
	case p.paused || p.server.Export == exportNone || who.Kind.Hidden():
		return false
	case who.Attrs[attrVia] != "": // two Dragomans that federate with each other would otherwise export it in a loop
		return false
	case remote && (!p.server.Transit || server == p.server.Name):
		return false
	case p.server.Export == exportPublishers:
		return slices.ContainsFunc(slices.Collect(maps.Values(p.room.pubs)), func(pub bridge.Publication) bool { return pub.Owner == who.ID })
	}
	return true
}

// updatePuppet creates a participant's puppet if necessary and updates its desired state.
func (p *peering) updatePuppet(who bridge.Participant) {
	one := p.puppets[who.ID]
	if one != nil {
		_, halted := one.ready()
		// After a partition, the puppet of the room's other copy may have displaced that of an entry, which never rejoins.
		isDisplacedEntry := who.Players > 0 && !one.wasRemoved.Load() && time.Since(halted) > refusedTime
		if !halted.IsZero() && (isDisplacedEntry || p.room.federation.joinedSince(p.room.id, who.ID, halted)) {
			p.removePuppet(who.ID) // the participant is on this node again
			one = nil
		}
	}
	if one == nil {
		if one = p.newPuppet(who); one == nil {
			return
		}
		p.puppets[who.ID] = one
	}
	one.set(who, p.streams(who.ID))
}

// streams returns the publications of a participant, sorted by ID. Those with an audience are not
// exported, because the remote server would not enforce it.
func (p *peering) streams(owner bridge.ParticipantID) (pubs []bridge.Publication) {
	for _, pub := range p.room.pubs {
		if pub.Owner == owner && pub.Audience == nil {
			pubs = append(pubs, pub)
		}
	}
	slices.SortFunc(pubs, func(a, b bridge.Publication) int { return slices.Compare(a.ID.Bytes(), b.ID.Bytes()) })
	return pubs
}

// newPuppet starts a puppet. It returns nil if max_puppets is reached.
func (p *peering) newPuppet(who bridge.Participant) *puppet {
	f := p.room.federation
	if !p.server.reservePuppet() {
		if !p.full {
			f.count.full.Add(1)
			p.room.log.Warn("cannot export a participant to LiveKit: max_puppets is reached", "livekit", p.server.Name, "max_puppets", p.server.MaxPuppets)
		}
		p.full = true
		return nil
	}
	p.full = false
	one := &puppet{
		server: p.server, remoteRoom: p.remoteRoom, cluster: f.cfg.Cluster, node: f.cfg.Node, id: who.ID, hears: p.server.Import,
		log: p.room.log.With("livekit", p.server.Name),
	}
	p.connectPuppet(one, who)
	one.kicked = func(id bridge.ParticipantID) { p.room.post(func() { p.applyRemoteKick(id) }) }
	one.renew = make(chan struct{}, 1)
	if f.cfg.Media != nil {
		_, remote := federated(who)
		one.media = newTracks(tracksConfig{
			engine: f.cfg.Media, exporter: p.server.exporter, room: p.room.id, transit: remote, log: one.log, renew: func() { signal(one.renew) },
			onMuted: func(id bridge.PublicationID, t bridge.Track) { p.room.post(func() { p.applyRemoteMute(id, t) }) },
		})
	}
	one.set(who, p.streams(who.ID))
	one.start(f.ctx, &f.tasks)
	return one
}

// applyRemoteKick kicks a local participant whose puppet a LiveKit moderator has removed. Authenticated moderators
// are exempt.
func (p *peering) applyRemoteKick(id bridge.ParticipantID) {
	who, there := p.room.people[id]
	if !p.server.Moderates || !there || p.isAuthenticatedModerator(who) {
		return
	}
	p.room.federation.count.removed.Add(1)
	p.room.do(bridge.Kick{Target: id, Reason: "removed by a moderator in LiveKit"})
}

// isAuthenticatedModerator reports whether a participant is a proven moderator in a room with a moderator password.
// Without one, every participant is a moderator.
func (p *peering) isAuthenticatedModerator(who bridge.Participant) bool {
	return who.Role >= bridge.Moderator && p.room.info.Secured[bridge.Moderator] && who.Proven
}

// reportSpeakers passes the active LiveKit speakers whose audio this node receives to the roster.
func (p *peering) reportSpeakers(who []string) {
	p.speaking, p.spoken = who[:min(len(who), maxSpeakers)], time.Now()
	p.sendToRoster(topicSpeakers, nodeMessage{Speakers: p.speaking})
}

// tick assigns the agents' tracks, drops expired messages and reports, and repeats the speaker report before it expires.
func (p *peering) tick(now time.Time) {
	p.assignAgentTracks()
	p.flushCaptions()
	p.expireAccess(now)
	p.repeatRemovals(now)
	for _, one := range p.puppets {
		one.expire(now)
	}
	if len(p.speaking) > 0 && now.Sub(p.spoken) > repeatTime {
		p.reportSpeakers(p.speaking)
	}
}

// syncViews passes this node's demand for LiveKit media and the mute states to the views.
func (p *peering) syncViews(wishes map[bridge.PublicationID]media.Demand, foreign map[bridge.PublicationID]string) {
	want, open := map[bridge.PublicationID]media.Demand{}, map[bridge.PublicationID][2]bool{}
	index := p.indexTracks()
	previous := p.index.Swap(index)
	for id, server := range foreign {
		if server != p.server.Name {
			continue
		}
		if w, wanted := wishes[id]; wanted {
			want[id] = w
		}
		pub := p.room.pubs[id]
		open[id] = [2]bool{pub.Audio == bridge.Live, pub.Video == bridge.Live}
	}
	if p.views == nil {
		if len(want) == 0 {
			return
		}
		p.views = newViews(viewsConfig{
			engine: p.room.federation.cfg.Media, room: p.room.id, log: p.room.log.With("livekit", p.server.Name), dial: p.dial,
			link: &p.server.inbound,
			ids: func(_ string, info *livekit.TrackInfo) bridge.PublicationID {
				return p.index.Load().bySID[info.Sid]
			},
			speakers: func(who []string) { p.room.post(func() { p.reportSpeakers(who) }) },
		})
	}
	if !reflect.DeepEqual(index, previous) {
		p.views.rescan()
	}
	p.views.setDemands(want)
	p.views.setGates(open)
}

// dial opens a hidden connection for receiving media.
func (p *peering) dial(ctx context.Context, name string, cb *lksdk.RoomCallback, option lksdk.ConnectOption) (*lksdk.Room, error) {
	return p.server.dial(ctx, p.observer("media-"+name), cb, nil, option)
}

// close stops the views, the roster and the puppets.
func (p *peering) close() {
	if p.views != nil {
		p.room.federation.tasks.Go(p.views.close) // in a goroutine, because it waits for the connections to close
	}
	if p.roster != nil {
		p.endRoster(false)
	}
	p.account()
	for id := range p.puppets {
		p.removePuppet(id)
	}
}

// removePuppet closes a puppet and keeps its traffic counts.
func (p *peering) removePuppet(id bridge.ParticipantID) {
	one := p.puppets[id]
	if one.media != nil {
		s := one.media.stats()
		p.gone.packetsOut += s.Packets
		p.gone.bytesOut += s.Bytes
	}
	one.close()
	p.room.federation.tasks.Go(func() { p.room.reportUnsent(one) })
	delete(p.puppets, id)
}

// account adds the traffic since the last call to the counters, and returns the peering's total.
func (p *peering) account() traffic {
	is := p.gone
	if p.views != nil {
		v := p.views.stats()
		is.packetsIn, is.bytesIn, is.resubscribed = v.Packets, v.Bytes, v.Resubscribed
	}
	for _, one := range p.puppets {
		if one.media != nil {
			s := one.media.stats()
			is.packetsOut += s.Packets
			is.bytesOut += s.Bytes
		}
	}
	p.room.federation.count.account(p.counted, is)
	p.counted = is
	return is
}

// report returns the peering's status.
func (p *peering) report() Peering {
	is := Peering{
		Room: p.room.id, Server: p.server.Name, Theirs: p.remoteRoom, Origin: p.origin, Out: p.wanted, Roster: p.roster != nil,
	}
	all := p.account()
	is.BytesIn, is.BytesOut = all.bytesIn, all.bytesOut
	if e := p.server.exporter; e != nil {
		is.LossOut, is.BudgetOut = e.uplink.Status()
	}
	if p.roster != nil {
		is.In = int(p.roster.seated.Load())
		is.State, is.Since, is.Error = p.roster.status.get()
	}
	if p.views != nil {
		in := p.views.stats()
		is.Views, is.LossIn, is.BudgetIn = len(in.Streams), in.Loss, in.Budget
	}
	for _, one := range p.puppets {
		if up, _ := one.ready(); up {
			is.Puppets++
		}
		// Failed takes precedence over Up, and Up over the other states.
		state, since, text := one.status.get()
		takesPrecedence := state == Failed && is.State != Failed || state == Up && is.State < Up
		if takesPrecedence || is.Since.IsZero() {
			is.State, is.Since = state, since
		}
		if is.Error == "" {
			is.Error = text
		}
	}
	if p.full {
		is.Error = "max_puppets is reached"
	}
	if !p.blocked.IsZero() {
		is.State, is.Since, is.Error = Failed, p.blocked, errNotOpen
	}
	return is
}
