package livekit

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// downlink manages the tracks that are sent to the client (PROTOCOL.md 10). It reconciles the wanted tracks with
// the sent ones whenever either set changes.
type downlink struct {
	membership *membership
	peer       bridge.Peer                             // the uplink's peer with a single connection; nil until it is created
	subscribed map[string]choice                       // the client's explicit subscriptions, by track sid
	settings   map[string]*livekit.UpdateTrackSettings // the client's track settings, by track sid
	sent       map[bridge.PublicationID][2]bool        // tracks being sent, indexed by bridge.Track
	bySID      map[string]trackRef                     // the same tracks, by sid
	fresh      map[string]bool                         // tracks that are paused until their negotiation completes
	negotiated map[string]string                       // track sids in the server's last SDP, by mid
	free       [2]int                                  // unused m-lines in the client's last offer, indexed by bridge.Track
	owed       [2]int                                  // m-lines that were requested and not offered yet
	sections   [2]int                                  // recvonly m-lines in the client's last offer
	count      [2]int                                  // number of tracks being sent
	omitted    map[string]bool                         // sids of the wanted tracks that exceed the track limit
	failed     map[string]trackCodecs                  // by sid: the codecs of the tracks that the client cannot decode
	tries      int                                     // media_sections_requirement messages sent since the last change
	offerID    uint32                                  // id of the server's last offer
	unanswered bridge.SDP                              // that offer, until the client answers it
	connected  bool                                    // the peer connection has been connected
	restart    bool                                    // the next offer restarts ICE
	expire     func()                                  // cancels the answer timeout; nil if no offer is outstanding
	pending    func()                                  // cancels the scheduled negotiation; nil if there is none
}

func (d *downlink) conn() *dialects.Conn { return d.membership.handler.conn }

func (d *downlink) log() *slog.Logger { return d.membership.handler.conn.Log }

// choice is an explicit subscription or unsubscription, by the client or by RoomService.
type choice struct{ subscribe, byService bool }

// trackRef identifies one track of a publication.
type trackRef struct {
	pub   bridge.Publication
	track bridge.Track
}

func (d *downlink) init() {
	d.subscribed, d.settings = map[string]choice{}, map[string]*livekit.UpdateTrackSettings{}
	d.sent, d.bySID, d.fresh = map[bridge.PublicationID][2]bool{}, map[string]trackRef{}, map[string]bool{}
	d.omitted, d.failed = map[string]bool{}, map[string]trackCodecs{}
	d.offerID = rand.Uint32N(1 << 20)
}

// Negotiation timeouts (PROTOCOL.md 17).
const (
	negotiateTime = 10 * time.Second      // for the engine to create an offer or answer
	answerTime    = 15 * time.Second      // for a connected client to answer
	gatherTime    = 20 * time.Millisecond // changes within this time share one request for an offer

	// beginTime is the delay between an answer and the first packet of its new tracks, if nothing proves that the
	// client has applied the answer. Earlier packets, including the key frame, would be lost.
	beginTime = 200 * time.Millisecond
)

// Labels of the data channels (PROTOCOL.md 8).
const (
	reliable       = "_reliable"
	lossy          = "_lossy"
	dataTrackLabel = "_data_track"
)

// maxPreferences is the maximum number of tracks for which a client's subscriptions or settings are stored,
// including unpublished tracks.
const maxPreferences = 10_000

// wants reports whether a track should be sent to the client.
func (d *downlink) wants(pub bridge.Publication, t bridge.Track) bool {
	maySubscribe := !d.membership.waiting && d.membership.self.Can.Has(bridge.Subscribing)
	if pub.State(t) == bridge.Absent || !maySubscribe || !d.membership.mayReceive(pub, t) {
		return false
	}
	sid := api.TrackSID(pub, t)
	if _, failed := d.failed[sid]; failed || !d.membership.hold.allows(sid) {
		return false
	}
	if wish, said := d.subscribed[sid]; said {
		return wish.subscribe
	}
	return d.membership.handler.autoSubscribe
}

// reconcileAll reconciles the publications and data tracks of all other members.
func (d *downlink) reconcileAll(ctx context.Context) error {
	for _, m := range d.membership.members.All() {
		if m == d.membership.me || m.unannounced() {
			continue
		}
		for _, pub := range m.pubs {
			if err := d.reconcile(ctx, pub); err != nil {
				return err
			}
		}
	}
	return d.membership.reconcileDataTracks(ctx)
}

// endTracks stops sending the tracks that a publication has lost or replaced, and deletes the preferences for them.
func (d *downlink) endTracks(was, is bridge.Publication) {
	remaining := d.sent[was.ID]
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if api.IsTrackEnded(was, is, t) {
			sid := api.TrackSID(was, t)
			delete(d.subscribed, sid)
			delete(d.settings, sid)
			delete(d.omitted, sid)
			delete(d.failed, sid)
			remaining[t] = false
		}
	}
	if remaining == d.sent[was.ID] {
		return
	}
	if remaining == [2]bool{} || d.peer.Send(was.ID, d.sendOptions(was, remaining)) != nil {
		remaining = [2]bool{}
		_ = d.peer.Drop(was.ID) // the publication may have ended
	}
	d.recordSent(was, remaining)
}

func (d *downlink) sendOptions(pub bridge.Publication, want [2]bool) bridge.SendOptions {
	owner := d.membership.members.Get(pub.Owner).view().sid
	audio, video := api.TrackSID(pub, bridge.Audio), api.TrackSID(pub, bridge.Video)
	return bridge.SendOptions{
		NoAudio: !want[bridge.Audio], NoVideo: !want[bridge.Video],
		Streams: [2]string{owner + "|" + audio, owner + "|" + video}, TrackIDs: [2]string{audio, video},
	}
}

// reconcile starts or stops sending a publication's tracks to match the client's subscriptions.
func (d *downlink) reconcile(ctx context.Context, pub bridge.Publication) error {
	d.retryFailed(pub)
	want := [2]bool{d.wants(pub, bridge.Audio), d.wants(pub, bridge.Video)}
	if d.peer == nil && d.membership.handler.single { // with a single connection, the client must offer first
		return nil
	}
	want, err := d.applyTrackLimit(ctx, pub, want)
	if err != nil {
		return err
	}
	if want == d.sent[pub.ID] {
		d.reselectLayer(pub)
		return nil
	}
	return d.sendTracks(ctx, pub, want)
}

// sendTracks makes the engine send exactly the given tracks of a publication.
func (d *downlink) sendTracks(ctx context.Context, pub bridge.Publication, want [2]bool) error {
	if err := d.connect(ctx); err != nil {
		return err
	}
	if want == [2]bool{} {
		d.recordSent(pub, want)
		_ = d.peer.Drop(pub.ID) // the publication may have ended
		return nil
	}
	if err := d.peer.Send(pub.ID, d.sendOptions(pub, want)); err != nil {
		return d.reportSubscriptionFailure(pub, want, err)
	}
	for t, had := range d.sent[pub.ID] {
		if want[t] && !had {
			d.fresh[api.TrackSID(pub, bridge.Track(t))] = true
		}
	}
	d.recordSent(pub, want)
	return d.selectLayer(pub)
}

// recordSent records which tracks of a publication are sent, and schedules a negotiation.
func (d *downlink) recordSent(pub bridge.Publication, now [2]bool) {
	for t, had := range d.sent[pub.ID] {
		switch {
		case now[t] && !had:
			d.count[t]++
		case had && !now[t]:
			d.count[t]--
			d.markEnded(api.TrackSID(pub, bridge.Track(t)))
		}
	}
	d.sent[pub.ID] = now
	if now == [2]bool{} {
		delete(d.sent, pub.ID)
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		delete(d.bySID, api.TrackSID(pub, t))
		if now[t] {
			d.bySID[api.TrackSID(pub, t)] = trackRef{pub, t}
		} else {
			delete(d.fresh, api.TrackSID(pub, t))
		}
	}
	d.scheduleNegotiation()
}

// markEnded forces a negotiation even if the track returns before the next one: its m-line carries no more packets.
func (d *downlink) markEnded(sid string) {
	d.membership.hold.exclude(sid)
	for mid, on := range d.negotiated {
		if on == sid {
			d.negotiated[mid] = ""
		}
	}
}

// connect creates the subscriber peer connection, on which the server offers.
func (d *downlink) connect(ctx context.Context) error {
	if d.peer != nil {
		return nil
	}
	var err error
	d.peer, err = d.membership.session.Connect(ctx, bridge.PeerOptions{
		Channels: []string{reliable}, Lossy: []string{lossy, dataTrackLabel}, Timeout: connectTime, Waits: true, MaxTracks: d.membership.handler.server.cfg.MaxTracks,
		SendBuffer: d.membership.handler.server.cfg.sendBuffer(), RemoteNode: d.membership.handler.remoteNode,
	})
	return err
}

// scheduleNegotiation negotiates after the current batch of events. With a single connection it waits for
// gatherTime, because no outstanding offer of the server makes later changes share one negotiation.
func (d *downlink) scheduleNegotiation() {
	d.tries = 0
	if d.pending == nil {
		var delay time.Duration
		if d.membership.handler.single {
			delay = gatherTime
		}
		d.pending = d.conn().After(delay, func(ctx context.Context) error {
			err := d.refill(ctx)
			if d.pending = nil; err != nil {
				return err
			}
			return d.negotiate(ctx)
		})
	}
}

// negotiate sends an offer or, with a single connection, asks the client for one (PROTOCOL.md 5.1).
func (d *downlink) negotiate(ctx context.Context) error {
	if d.expire != nil {
		return nil // onAnswer negotiates again
	}
	missing, same := d.diffNegotiated()
	needsOffer := !same || d.restart || d.negotiated == nil
	switch {
	case d.unanswered != "": // the offer or its answer was lost with a connection
		return d.writeOffer()
	case !d.membership.handler.single && needsOffer:
		return d.sendOffer(ctx)
	case same:
		return nil
	case d.owed != [2]int{} && missing[0] <= d.free[0]+d.owed[0] && missing[1] <= d.free[1]+d.owed[1]:
		return nil // the requested offer will have enough m-lines
	}
	return d.requestOffer(missing)
}

// sendOffer creates and sends an offer. Only one may be outstanding, because some clients omit the offer's id from
// their answer.
func (d *downlink) sendOffer(ctx context.Context) error {
	if err := d.connect(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	create := d.peer.Offer
	if d.restart && d.negotiated != nil {
		create = d.peer.Restart
	}
	sdp, err := create(ctx)
	switch {
	case err == nil:
		d.unanswered, d.negotiated, d.restart = sdp, tracksByMid(sdp), false
		return d.writeOffer()
	case ctx.Err() != nil: // the connection was lost; the client may still resume
		return err
	}
	// A leaving client closes its peer connection, possibly before its leave request arrives.
	d.log().Info("could not create an offer; asking the client to reconnect", "err", err)
	return d.membership.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

func (d *downlink) writeOffer() error {
	d.offerID++
	d.expire = d.conn().After(d.answerTimeout(), d.onAnswerTimeout)
	return d.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Offer{Offer: &livekit.SessionDescription{
		Type: "offer", Sdp: string(d.unanswered), Id: d.offerID, MidToTrackId: tracksByMid(d.unanswered),
	}}})
}

// onAnswer applies the client's answer to the server's offer.
func (ms *membership) onAnswer(ctx context.Context, q *livekit.SessionDescription) error {
	d := &ms.down
	if d.expire == nil || q.GetId() != 0 && q.GetId() != d.offerID {
		return nil
	}
	d.expire()
	d.expire, d.unanswered = nil, ""
	if err := d.peer.Accept(ctx, bridge.SDP(q.GetSdp())); err != nil {
		ms.log().Info("could not apply the client's answer; asking the client to reconnect", "err", err)
		return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	d.startTracks(d.negotiated)
	return d.negotiate(ctx)
}

// startTracks starts sending the paused tracks of an SDP that the client has applied. applied has their sids by mid.
func (d *downlink) startTracks(applied map[string]string) {
	for mid, sid := range applied {
		if !d.fresh[sid] || d.negotiated[mid] != sid {
			continue
		}
		delete(d.fresh, sid)
		if err := d.selectLayer(d.bySID[sid].pub); err != nil {
			d.log().Debug("could not start sending a track", "track", sid, "err", err) // the publication has just ended
		}
	}
}

// diffNegotiated compares the last negotiated tracks with those being sent. It returns the number of missing
// tracks by kind, and whether both sets are equal.
func (d *downlink) diffNegotiated() (missing [2]int, same bool) {
	has := map[string]bool{}
	for _, sid := range d.negotiated {
		has[sid] = true
	}
	same = len(has) == len(d.bySID)
	for sid, at := range d.bySID {
		if !has[sid] {
			missing[at.track]++
			same = false
		}
	}
	return missing, same
}

// maxTries is the maximum number of times that a client is asked to offer missing m-lines.
const maxTries = 5

// requestOffer asks the client for an offer with enough additional m-lines for the missing tracks.
func (d *downlink) requestOffer(missing [2]int) error {
	if d.peer == nil || d.tries >= maxTries {
		return nil
	}
	var more [2]int
	for t := range more {
		if d.tries >= maxTries-2 {
			d.owed[t] = 0 // the client has not acted on an earlier request
		}
		more[t] = max(0, missing[t]-d.free[t]-d.owed[t])
		d.owed[t] += more[t]
	}
	d.tries++
	return d.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_MediaSectionsRequirement{
		MediaSectionsRequirement: &livekit.MediaSectionsRequirement{
			NumAudios: uint32(more[bridge.Audio]), NumVideos: uint32(more[bridge.Video]),
		},
	}})
}

// onAnswerSent records the server's answer to a client's offer. If a track's packets arrive before the answer is
// applied, Firefox may never show the track, and the Go SDK only after many seconds. Those clients are first asked
// for one more offer, which proves that they have applied the answer.
func (d *downlink) onAnswerSent(ctx context.Context, offer, answer bridge.SDP) error {
	first, firefox := d.negotiated == nil, fromFirefox(offer)
	before, now := d.negotiated, tracksByMid(answer)
	d.negotiated, d.free = maps.Clone(now), freeSections(offer, answer)
	sections := freeSections(offer, "")
	for t, n := range sections {
		d.owed[t] = max(0, d.owed[t]-max(0, n-d.sections[t]))
	}
	d.sections = sections
	d.startTracks(before) // a client offers only after it has applied the previous answer
	confirm := false
	switch {
	case maps.Equal(before, now):
	case first && !firefox: // the transport cannot connect before the answer is applied
		d.startTracks(now)
	case firefox || d.membership.handler.initialRequest.GetClientInfo().GetSdk() == livekit.ClientInfo_GO:
		confirm = slices.ContainsFunc(slices.Collect(maps.Values(now)), func(sid string) bool { return d.fresh[sid] })
	default:
		d.conn().After(beginTime, func(context.Context) error {
			d.startTracks(now)
			return nil
		})
	}
	if err := d.holdUnnegotiated(ctx, offer); err != nil {
		return err
	}
	missing, same := d.diffNegotiated()
	if same && !confirm {
		return nil
	}
	if confirm {
		d.tries = 0
	}
	if d.pending != nil {
		d.pending()
		d.pending = nil
	}
	if err := d.requestOffer(missing); err != nil {
		return err
	}
	return d.refill(ctx)
}

// onTrickle adds a client's ICE candidate, which may arrive before its SDP.
func (ms *membership) onTrickle(ctx context.Context, q *livekit.TrickleRequest) error {
	if err := ms.answerJoinOffer(ctx); err != nil {
		return err
	}
	c, err := parseCandidate(q.GetCandidateInit())
	if err == nil && q.GetTarget() == livekit.SignalTarget_SUBSCRIBER && ms.down.peer != nil {
		err = ms.down.peer.AddCandidate(ctx, c)
	} else if err == nil {
		if err = ms.up.connect(ctx); err == nil {
			err = ms.up.peer.AddCandidate(ctx, c)
		}
	}
	if err == nil {
		return nil
	}
	return ms.handler.refuse(&livekit.RequestResponse{
		Reason: livekit.RequestResponse_UNCLASSIFIED_ERROR, Message: "invalid ICE candidate",
		Request: &livekit.RequestResponse_Trickle{Trickle: q},
	})
}

// onSubscription subscribes to or unsubscribes from tracks (PROTOCOL.md 10). A choice may precede its track, and ends
// with it.
func (ms *membership) onSubscription(ctx context.Context, q *livekit.UpdateSubscription) error {
	return ms.down.chooseTracks(ctx, choice{subscribe: q.GetSubscribe()}, q.GetTrackSids(), q.GetParticipantTracks())
}

func (d *downlink) chooseTracks(ctx context.Context, c choice, sids []string, more []*livekit.ParticipantTracks) error {
	all := slices.Clone(sids)
	for _, p := range more {
		all = append(all, p.GetTrackSids()...)
	}
	if err := d.membership.handler.reportFailure(storePreference(d.membership, d.subscribed, all, c)); err != nil {
		return err
	}
	return d.reconcileAll(ctx)
}
