package livekit

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
)

const mediaTime = 200 * time.Millisecond // interval of media reconciliation

// puppet represents a local participant in a LiveKit room. It is a connection with that participant's name, tracks
// and chat.
type puppet struct {
	puppetRoom
	appliedRules
	server     *server
	remoteRoom string
	cluster    string
	node       bridge.NodeID
	id         bridge.ParticipantID
	hears      bool
	media      *tracks       // nil without a media engine
	renew      chan struct{} // a new connection is needed; capacity 1
	kicked     func(bridge.ParticipantID)
	log        *slog.Logger
	status     status
	wake       chan struct{} // the desired state has changed; capacity 1
	outbox     outbox
	queued     chan struct{} // the outbox may have a message to send; capacity 1
	stop       context.CancelFunc
	done       chan struct{}
	conn       *lksdk.Room
	feed       *connEvents
	retry      time.Time          // earliest retry of a failed participant update
	viewers    string             // the value of attrViewers at the server
	lastSent   bridge.Participant // the state last sent to the server

	unconfirmed unconfirmedChat
	outage      outageClock
	wasRemoved  atomic.Bool // by a moderator of the server

	mu     sync.Mutex
	is     bridge.Participant
	pubs   []bridge.Publication
	up     bool
	halted time.Time // when it stopped permanently; zero if it will reconnect
}

// start runs the puppet in a goroutine of tasks.
func (p *puppet) start(ctx context.Context, tasks *sync.WaitGroup) {
	ctx, p.stop = context.WithCancel(ctx)
	p.wake, p.queued, p.done = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{})
	p.status.set(Connecting, nil)
	p.outage.start(time.Now())
	tasks.Go(func() {
		defer close(p.done)
		defer p.server.releasePuppet()
		p.run(ctx)
	})
}

// close stops the puppet without waiting for it to leave the LiveKit room.
func (p *puppet) close() { p.stop() }

// set sets the desired state.
func (p *puppet) set(is bridge.Participant, pubs []bridge.Publication) {
	p.mu.Lock()
	p.is, p.pubs = is, pubs
	p.mu.Unlock()
	signal(p.wake)
}

func (p *puppet) desired() (bridge.Participant, []bridge.Publication) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.is, p.pubs
}

// ready reports whether the puppet is connected, and when it stopped permanently (zero if it has not).
func (p *puppet) ready() (up bool, halted time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.up, p.halted
}

func (p *puppet) setUp(up bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.up = up
}

func (p *puppet) run(ctx context.Context) {
	var wait backoff
	for ctx.Err() == nil {
		is, _ := p.desired()
		is = forToken(is)
		if p.viewers = ""; p.rules.Load().viewers != "" {
			p.viewers = bridge.EncodeViewers(nil) // the list may be too long for a token, so sync sends it
		}
		c := p.server.connect(ctx, p.identity(is), p.newEvents(), p.hears, p.callbacks)
		if ctx.Err() != nil {
			disconnect(c.room)
			break
		}
		if errors.Is(c.err, errRemoved) {
			p.removed()
			break
		}
		if c.err != nil {
			p.reportFailure(ctx, c.err)
			if !bridge.Sleep(ctx, wait.next(c.err)) {
				break
			}
			continue
		}
		wait.reset()
		why := p.serve(ctx, c, is)
		if ctx.Err() != nil {
			break
		}
		if why == livekit.DisconnectReason_MIGRATION { // a new connection was requested
			continue
		}
		p.server.count.lost.Add(1)
		if !p.waitToReconnect(ctx, why, &wait) {
			break
		}
	}
	if p.media != nil {
		p.media.close()
	}
}

// reportFailure handles a failed connection attempt.
func (p *puppet) reportFailure(ctx context.Context, err error) {
	level := p.status.setFailed(err)
	p.log.Log(ctx, level, "could not connect a participant to the LiveKit room; retrying", "participant", p.id.String(), "err", err)
	p.outage.observeFailure(isUnreachable(err))
	if !isUnreachable(err) {
		p.reportAdmission(false)
	}
}

// identity returns the token contents for the participant.
func (p *puppet) identity(is bridge.Participant) identity {
	kind := livekit.ParticipantInfo_BRIDGE
	if p.server.PuppetKind == kindStandard {
		kind = livekit.ParticipantInfo_STANDARD
	}
	if isLiveKitClient(is) && strings.EqualFold(is.Attrs[attrKind], "agent") { // clients find agents by their kind
		kind = livekit.ParticipantInfo_AGENT
	}
	return identity{
		id: puppetIdentity(p.cluster, p.id), name: cmp.Or(is.Name, is.Dialect), kind: kind,
		metadata: is.Attrs[bridge.AttrMetadata], attrs: p.attrs(is), grant: puppetGrant(p.remoteRoom, is.Can),
	}
}

func (p *puppet) attrs(is bridge.Participant) map[string]string {
	attrs := map[string]string{
		attrCluster: p.cluster, attrNode: string(p.node), attrParticipant: p.id.String(), attrDialect: is.Dialect,
		attrPath: extendPath(is.Attrs[attrPath], p.cluster),
	}
	maps.Copy(attrs, p.origin)
	maps.Copy(attrs, applicationAttrs(is))
	if server, ok := federated(is); ok {
		attrs[attrOrigin] = server
	}
	if p.viewers != "" {
		attrs[attrViewers] = p.viewers
	}
	if !is.Hand.IsZero() {
		attrs[attrHand] = handValue(is.Hand)
	}
	return attrs
}

func (p *puppet) callbacks(cb *lksdk.RoomCallback) {
	if p.media == nil {
		return
	}
	own := p.media.callbacks()
	cb.ParticipantCallback.Merge(&own)
	cb.OnLocalTrackSubscribed = p.media.subscribed
}

// serve keeps a connection in sync with the participant until it ends, and returns the disconnect reason.
func (p *puppet) serve(ctx context.Context, c connection, is bridge.Participant) livekit.DisconnectReason {
	p.conn, p.feed, p.lastSent, p.retry = c.room, c.feed, is, time.Time{}
	p.appliedRules = appliedRules{}
	p.restrictSubscribers(p.rules.Load()) // before any track is published
	p.setUp(true)
	p.checkOutage()
	defer func() {
		p.setUp(false)
		p.requeueUnconfirmed()
		sdkhook.Disconnect(c.room)
	}()
	if p.media != nil {
		p.media.set(nil) // until sync has applied the rules
		p.media.attach(c.room)
	}
	tick := time.NewTicker(mediaTime)
	defer tick.Stop()
	p.sync(ctx)
	for {
		select {
		case <-ctx.Done():
			return livekit.DisconnectReason_CLIENT_INITIATED
		case <-p.feed.over:
			return c.room.DisconnectReason()
		case <-p.wake: // at least every settleTime
			p.checkReconnect(ctx)
			p.sync(ctx)
		case <-p.renew:
			return livekit.DisconnectReason_MIGRATION
		case <-p.feed.changed:
			p.checkReconnect(ctx)
		case m := <-p.feed.chats:
			p.receiveChat(m)
		case <-p.queued:
			p.sendNext()
		case now := <-tick.C:
			if p.media != nil {
				p.media.poll(now)
			}
		}
	}
}

// checkOutage updates the outage clock and the status.
func (p *puppet) checkOutage() {
	p.outage.observe(p.conn, p.feed, time.Now())
	if p.outage.isRunning() {
		p.status.set(Connecting, nil)
	} else {
		p.status.set(Up, nil)
	}
}

// checkReconnect updates the status, and resends the state after the SDK has reconnected.
func (p *puppet) checkReconnect(ctx context.Context) {
	p.checkOutage()
	if p.outage.isRunning() {
		return
	}
	if !p.feed.back.CompareAndSwap(true, false) {
		return
	}
	if p.media != nil {
		p.media.reconnected()
	}
	// The server may have lost the state. Sending the permissions again would undo the changes of its moderators.
	p.lastSent, p.retry, p.reported = bridge.Participant{Can: p.lastSent.Can}, time.Time{}, false
	p.viewers = "unknown" // differs from every list, so sync sends the current one
	p.sync(ctx)
}

// sync updates the LiveKit connection to match the local participant.
func (p *puppet) sync(ctx context.Context) {
	is, pubs := p.desired()
	if is.Attrs[bridge.AttrMetadata] == "" && p.lastSent.Attrs[bridge.AttrMetadata] != "" {
		signal(p.renew) // the participant has joined again, and UpdateParticipant cannot delete metadata
		return
	}
	pubs = p.applyRules(is, pubs)
	if p.media != nil {
		p.media.set(pubs)
		p.media.poll(time.Now())
	}
	var viewers string
	if isDragoman(p.conn) { // LiveKit's server cannot hide a participant from only some
		viewers = p.rules.Load().viewers
	}
	mayUpdate := p.admitted && !p.outage.isRunning() && !time.Now().Before(p.retry)
	if !mayUpdate || sameProfile(is, p.lastSent) && viewers == p.viewers {
		return
	}
	req := p.buildUpdate(is, viewers)
	err := p.server.callAPI(ctx, p.remoteRoom, func(ctx context.Context, api livekit.RoomService) error {
		_, err := api.UpdateParticipant(ctx, req)
		return err
	})
	if err == nil {
		p.lastSent, p.viewers = is, viewers
	} else {
		p.retry = time.Now().Add(retryTime)
		p.log.Warn("could not update a participant in LiveKit", "participant", p.id.String(), "err", err)
	}
}

// buildUpdate returns the request that changes the last sent state to the current one.
func (p *puppet) buildUpdate(is bridge.Participant, viewers string) *livekit.UpdateParticipantRequest {
	req := &livekit.UpdateParticipantRequest{
		Room: p.remoteRoom, Identity: puppetIdentity(p.cluster, p.id), Name: cmp.Or(is.Name, is.Dialect),
		Metadata: is.Attrs[bridge.AttrMetadata], Attributes: attrChanges(applicationAttrs(p.lastSent), applicationAttrs(is)),
	}
	req.Attributes[attrViewers] = viewers
	if is.Hand.IsZero() || !is.Hand.Equal(p.lastSent.Hand) { // a remote moderator may have lowered an unchanged hand
		req.Attributes[attrHand] = handValue(is.Hand)
	}
	if is.Can != p.lastSent.Can {
		sources := puppetSources(is.Can)
		req.Permission = &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: len(sources) > 0, CanPublishSources: sources, CanPublishData: true}
	}
	return req
}

// waitToReconnect reports whether to reconnect after a disconnect, and waits for the backoff first.
func (p *puppet) waitToReconnect(ctx context.Context, why livekit.DisconnectReason, wait *backoff) bool {
	p.log.Info("a participant's connection to LiveKit ended", "participant", p.id.String(), "reason", why.String())
	switch why {
	case livekit.DisconnectReason_DUPLICATE_IDENTITY: // the participant is now on another node
		p.halt(nil)
		return false
	case livekit.DisconnectReason_PARTICIPANT_REMOVED:
		p.removed()
		return false
	case livekit.DisconnectReason_USER_REJECTED: // by a Dragoman's moderator who may not moderate the local room
		p.halt(errRemoved)
		p.reportAdmission(false)
		return false
	case livekit.DisconnectReason_ROOM_DELETED:
		p.outage.stop()
		p.status.set(Failed, bridge.Errorf(bridge.Closed, "the LiveKit room was deleted"))
		return bridge.Sleep(ctx, refusedTime)
	}
	p.status.set(Connecting, nil)
	p.outage.start(time.Now())
	return bridge.Sleep(ctx, wait.next(nil))
}

func (p *puppet) removed() {
	p.halt(errRemoved)
	p.kicked(p.id)
	p.reportAdmission(false)
}

func (p *puppet) halt(err error) {
	p.outage.stop()
	p.wasRemoved.Store(errors.Is(err, errRemoved))
	p.mu.Lock()
	p.halted = time.Now()
	p.mu.Unlock()
	p.status.set(Waiting, err)
}
