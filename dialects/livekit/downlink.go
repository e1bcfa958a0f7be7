package livekit

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// downlink is what the client gets (PROTOCOL.md 10): what it wants is compared with what is
// sent, whenever one of both has changed.
type downlink struct {
	t       *seat
	peer    bridge.Peer                             // of a single connection: the uplink's; nil: there is none yet
	wishes  map[string]bool                         // what the client has said of tracks
	looks   map[string]*livekit.UpdateTrackSettings // and how it wants them
	sent    map[bridge.PublicationID][2]bool        // by bridge.Track
	names   map[string]place                        // the same, by the ids of the tracks
	fresh   map[string]bool                         // tracks of which nothing is sent yet
	has     map[string]string                       // ids of tracks in the last description, by m-line
	unsure  map[string]bool                         // those of them that the client may not have applied yet; see agreed
	free    [2]int                                  // m-lines of the last offer that carry nothing, by kind
	tries   int                                     // to get more of them
	asked   uint32                                  // id of the last offer
	expire  func()                                  // takes back that it was not answered in time; nil: none waits
	pending func()                                  // takes back the next negotiation; nil: none is due
}

// place is a track of a publication.
type place struct {
	pub   bridge.Publication
	track bridge.Track
}

func (d *downlink) init() {
	d.wishes, d.looks = map[string]bool{}, map[string]*livekit.UpdateTrackSettings{}
	d.sent, d.names, d.fresh = map[bridge.PublicationID][2]bool{}, map[string]place{}, map[string]bool{}
	d.asked = rand.Uint32N(1 << 20)
}

// Times of negotiations (PROTOCOL.md 17).
const (
	negotiateTime = 10 * time.Second      // for us to make a description
	answerTime    = 15 * time.Second      // for the client to answer
	gatherTime    = 20 * time.Millisecond // in which changes are gathered for one offer

	// beginTime is how long after a negotiation a track begins. Clients that are made of Pion
	// would miss one for many seconds whose packets overtake what was agreed on.
	beginTime = 200 * time.Millisecond
)

// Data channels (PROTOCOL.md 8).
const (
	reliable = "_reliable"
	lossy    = "_lossy"
)

// maxWishes is how many tracks a client may have wishes about, those that are gone included.
const maxWishes = 10_000

// wants reports whether the client is to get a track.
func (d *downlink) wants(pub bridge.Publication, t bridge.Track) bool {
	if pub.State(t) == bridge.Absent || d.t.waiting || !d.t.self.Can.Has(bridge.Subscribing) || !d.t.allowed(pub, t) {
		return false
	}
	if wish, said := d.wishes[trackSID(pub.ID, t)]; said {
		return wish
	}
	return d.t.s.auto
}

// reviewAll looks at everything that the others send.
func (d *downlink) reviewAll(ctx context.Context) error {
	for _, m := range d.t.members {
		if m == d.t.me || m.held() {
			continue
		}
		for _, pub := range m.pubs {
			if err := d.review(ctx, pub); err != nil {
				return err
			}
		}
	}
	return nil
}

// forget ends what is not there any more, after the client was away.
func (d *downlink) forget() {
	for _, at := range d.names {
		m := d.t.members[at.pub.Owner]
		if m == nil || !slices.ContainsFunc(m.pubs, func(p bridge.Publication) bool { return p.ID == at.pub.ID }) {
			_ = d.peer.Drop(at.pub.ID) // it has ended
			d.note(at.pub, [2]bool{})
		}
	}
}

// review makes what is sent of a publication what the client wants of it.
func (d *downlink) review(ctx context.Context, pub bridge.Publication) error {
	want := [2]bool{d.wants(pub, bridge.Audio), d.wants(pub, bridge.Video)}
	if want == d.sent[pub.ID] {
		d.chooseAgain(pub)
		return nil
	}
	if d.peer == nil && d.t.s.single { // there the client has to offer first
		return nil
	}
	if err := d.connect(ctx); err != nil {
		return err
	}
	if want == [2]bool{} {
		d.note(pub, want)
		_ = d.peer.Drop(pub.ID) // it may have ended
		return nil
	}
	sid := d.t.members[pub.Owner].who().sid
	err := d.peer.Send(pub.ID, bridge.SendOptions{
		NoAudio: !want[bridge.Audio], NoVideo: !want[bridge.Video],
		Streams: [2]string{sid + "|" + trackSID(pub.ID, bridge.Audio), sid + "|" + trackSID(pub.ID, bridge.Video)},
	})
	if err != nil {
		return d.reportSubscriptionFailure(pub, want, err)
	}
	for t, had := range d.sent[pub.ID] {
		if want[t] && !had {
			d.fresh[trackSID(pub.ID, bridge.Track(t))] = true
		}
	}
	d.note(pub, want)
	return d.choose(pub)
}

// note notes what is sent of a publication, and has the client told.
func (d *downlink) note(pub bridge.Publication, now [2]bool) {
	d.sent[pub.ID] = now
	if now == [2]bool{} {
		delete(d.sent, pub.ID)
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		delete(d.names, trackSID(pub.ID, t))
		if now[t] {
			d.names[trackSID(pub.ID, t)] = place{pub, t}
		} else {
			delete(d.fresh, trackSID(pub.ID, t))
		}
	}
	d.soon()
}

// connect makes the connection on which we offer.
func (d *downlink) connect(ctx context.Context) error {
	if d.peer != nil {
		return nil
	}
	var err error
	d.peer, err = d.t.session.Connect(ctx, bridge.PeerOptions{
		Channels: []string{reliable}, Lossy: []string{lossy}, Timeout: connectTime, Waits: true,
	})
	return err
}

// soon negotiates once some more may have changed.
func (d *downlink) soon() {
	d.tries = 0
	if d.pending == nil {
		d.pending = d.t.s.c.After(gatherTime, func(ctx context.Context) error {
			d.pending = nil
			return d.negotiate(ctx)
		})
	}
}

// negotiate offers, or has the client offer where only that does (PROTOCOL.md 5.1).
func (d *downlink) negotiate(ctx context.Context) error {
	if d.expire != nil {
		return nil // the answer goes on with it
	}
	missing, same := d.behind()
	switch {
	case same:
		d.begin()
		return nil
	case !d.t.s.single:
		return d.offer(ctx)
	}
	return d.require(missing)
}

// offer sends an offer. One at a time: answers do not say which they are for.
func (d *downlink) offer(ctx context.Context) error {
	if err := d.connect(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	sdp, err := d.peer.Offer(ctx)
	switch {
	case err == nil:
		return d.send(sdp)
	case ctx.Err() != nil: // the client may come back to its seat
		return err
	}
	// A client that leaves closes its connection, which may overtake its goodbye.
	d.t.s.c.Log.Info("no offer can be made", "err", err)
	return d.t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

func (d *downlink) send(sdp bridge.SDP) error {
	d.asked++
	d.has = carried(sdp)
	d.expire = d.t.s.c.After(answerTime, func(context.Context) error {
		return d.t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	})
	return d.t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Offer{Offer: &livekit.SessionDescription{
		Type: "offer", Sdp: string(sdp), Id: d.asked, MidToTrackId: d.has,
	}}})
}

// answered takes the answer to an offer of ours.
func (t *seat) answered(ctx context.Context, q *livekit.SessionDescription) error {
	d := &t.down
	if d.expire == nil || q.GetId() != 0 && q.GetId() != d.asked {
		return nil
	}
	d.expire()
	d.expire = nil
	if err := d.peer.Accept(ctx, bridge.SDP(q.GetSdp())); err != nil {
		t.s.c.Log.Info("an answer does not fit", "err", err)
		return t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	d.begin()
	return d.negotiate(ctx)
}

// begin has those tracks sent in a moment that were agreed on.
func (d *downlink) begin() {
	var ready []string
	for _, sid := range d.has {
		if d.fresh[sid] && !d.unsure[sid] {
			ready = append(ready, sid)
		}
	}
	if len(ready) == 0 {
		return
	}
	d.t.s.c.After(beginTime, func(context.Context) error {
		for _, sid := range ready {
			delete(d.fresh, sid)
			if at, sent := d.names[sid]; sent {
				if err := d.choose(at.pub); err != nil {
					d.t.s.c.Log.Debug("a stream does not begin", "publication", at.pub.ID, "err", err) // it has just ended
				}
			}
		}
		return nil
	})
}

// behind compares what was agreed on last with what is sent by now: how many tracks are
// missing, by kind, and whether nothing is different.
func (d *downlink) behind() (missing [2]int, same bool) {
	has := map[string]bool{}
	for _, sid := range d.has {
		has[sid] = true
	}
	same = len(has) == len(d.names)
	for sid, at := range d.names {
		if !has[sid] {
			missing[at.track]++
			same = false
		}
	}
	return missing, same
}

// maxTries is how often a client is asked to offer m-lines that it does not offer.
const maxTries = 5

// require has the client offer, with as many m-lines more as are missing.
func (d *downlink) require(missing [2]int) error {
	if d.peer == nil || d.tries >= maxTries {
		return nil
	}
	d.tries++
	return d.t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_MediaSectionsRequirement{
		MediaSectionsRequirement: &livekit.MediaSectionsRequirement{
			NumAudios: uint32(max(0, missing[0]-d.free[0])), NumVideos: uint32(max(0, missing[1]-d.free[1])), //nolint:gosec // not below 0
		},
	}})
}

// agreed takes in what we have answered to an offer of the client's. Firefox may never show a
// track whose packets overtake the answer, and the Go SDK only after many seconds. They are asked
// for one more offer first, which proves that they have applied the answer.
func (d *downlink) agreed(offer, answer bridge.SDP) error {
	before := d.has
	confirm := fromFirefox(offer) || d.t.s.first.GetClientInfo().GetSdk() == livekit.ClientInfo_GO
	d.has, d.free, d.unsure = carried(answer), free(offer, answer), map[string]bool{}
	for mid, sid := range d.has {
		if before[mid] != sid && confirm {
			d.unsure[sid], d.tries = true, 0
		}
	}
	d.begin()
	if missing, same := d.behind(); len(d.unsure) > 0 || !same && d.pending == nil {
		return d.require(missing)
	}
	return nil
}

// restart looks for a new way to a client that has come back.
func (d *downlink) restart(ctx context.Context) error {
	d.pending, d.expire = nil, nil // of the connection that was lost
	r, ok := d.peer.(bridge.Restarter)
	if !ok || d.t.s.single {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	sdp, err := r.Restart(ctx)
	if err != nil { // an offer was never answered
		d.t.s.c.Log.Info("a connection cannot begin anew", "err", err)
		return d.t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	return d.send(sdp)
}

// trickle takes a candidate of the client's, which may come before its description.
func (t *seat) trickle(ctx context.Context, q *livekit.TrickleRequest) error {
	if err := t.answerJoinOffer(ctx); err != nil {
		return err
	}
	c, err := candidate(q.GetCandidateInit())
	if err == nil && q.GetTarget() == livekit.SignalTarget_SUBSCRIBER && t.down.peer != nil {
		err = t.down.peer.AddCandidate(ctx, c)
	} else if err == nil {
		if err = t.up.connect(ctx); err == nil {
			err = t.up.peer.AddCandidate(ctx, c)
		}
	}
	if err == nil {
		return nil
	}
	return t.refuse(&livekit.RequestResponse{
		Reason: livekit.RequestResponse_UNCLASSIFIED_ERROR, Message: "the candidate cannot be used",
		Request: &livekit.RequestResponse_Trickle{Trickle: q},
	})
}

// subscribe takes what the client wants, and does not (PROTOCOL.md 10). A wish outlives its
// track.
func (t *seat) subscribe(ctx context.Context, q *livekit.UpdateSubscription) error {
	all := slices.Clone(q.GetTrackSids())
	for _, p := range q.GetParticipantTracks() {
		all = append(all, p.GetTrackSids()...)
	}
	if err := t.reportFailure(storePreference(t, t.down.wishes, all, q.GetSubscribe())); err != nil {
		return err
	}
	return t.down.reviewAll(ctx)
}
