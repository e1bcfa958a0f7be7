package serve

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/media/recorder"
)

// drainer empties the node, at an operator's request or before the node exits.
type drainer struct {
	*env
	rooms    *bridge.Local
	node     *cluster.Running // nil without a cluster
	dialects *dialectSet
	recorder *recorder.Service // set during start-up; nil if recording is off

	draining  atomic.Bool
	ends      atomic.Pointer[time.Time] // when the drain disconnects the clients; nil without a drain
	finalCtx  context.Context           // context of the drain before shutdown
	skipFinal func()                    // cancels finalCtx

	mu           sync.Mutex
	cancelDrain  func() // cancels an operator's drain; nil if there is none
	shuttingDown bool   // the drain can no longer be started or cancelled
}

func startDrainer(_ context.Context, s *Server) error {
	d := &drainer{env: s.env, rooms: s.rooms, node: s.node, dialects: s.dialects}
	d.finalCtx, d.skipFinal = context.WithCancel(s.life.ctx)
	s.drainer = d
	s.life.onStop(d.stop)
	export(s.metrics, drainMetrics(), d.isDraining)
	return nil
}

// isDraining reports whether the node is draining or closing.
func (d *drainer) isDraining() bool { return d.draining.Load() || d.life.closing.Load() }

// acceptsClients reports whether a client may join a room. The last node keeps its running meetings open while it drains.
func (d *drainer) acceptsClients(ctx context.Context, room bridge.RoomID) bool {
	if room == "" { // see bridge.Arrival
		return !d.refusesCalls()
	}
	return !d.isDraining() || d.isLastNode() && d.rooms.Meeting(ctx, room, rejoinGrace)
}

// refusesCalls reports whether a telephone call cannot reach any meeting through this node.
func (d *drainer) refusesCalls() bool {
	inMeeting := func(s bridge.LocalSession) bool { return !s.Room.Internal() }
	return d.isDraining() && (d.life.closing.Load() || !d.isLastNode() || !slices.ContainsFunc(d.rooms.Sessions(), inMeeting))
}

// set starts or cancels an operator's drain; see Server.Drain.
func (d *drainer) set(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.shuttingDown || on == (d.cancelDrain != nil):
	case on:
		ctx, cancel := context.WithCancel(d.life.ctx)
		d.cancelDrain = cancel
		d.setDraining(true)
		d.life.spawn(func(context.Context) { d.runDrain(ctx, false) })
	default:
		d.cancelDrain()
		d.cancelDrain = nil
		d.setDraining(false)
		d.announceRestart(time.Time{})
		d.log.Info("drain cancelled")
	}
}

// drainNode starts or cancels the drain of a node. An empty name means this node.
func (d *drainer) drainNode(ctx context.Context, node string, on bool) error {
	n := d.node
	switch {
	case node == "" || n != nil && slices.Contains([]string{n.Gossip.Self().Name, string(n.Gossip.Self().ID)}, node):
		d.set(on)
		return nil
	case n == nil && node == d.nodeName():
		d.set(on)
		return nil
	case n == nil:
		return bridge.Errorf(bridge.NotFound, "cannot drain another node: this node is not part of a cluster")
	}
	return n.AskDrain(ctx, node, on)
}

// setDraining must be called with d.mu held, so that starting and cancelling a drain take effect in request order,
// and before the response is sent.
func (d *drainer) setDraining(on bool) {
	d.draining.Store(on)
	d.ends.Store(nil)
	if on {
		d.ends.Store(new(time.Now().Add(d.currentConfig().Drain.Timeout)))
	}
	if d.node != nil {
		d.node.SetDraining(on)
	}
}

// drainForShutdown drains the node before it exits. SkipDrain aborts it.
func (d *drainer) drainForShutdown() {
	d.mu.Lock()
	if d.cancelDrain != nil {
		d.cancelDrain() // cancel an operator's drain; the final one replaces it
	}
	d.shuttingDown = true
	d.setDraining(true)
	d.mu.Unlock()
	d.runDrain(d.finalCtx, true)
}

// runDrain lets running meetings continue for drain.timeout, and then disconnects the remaining clients one by
// one, so that they do not all reconnect together. In a cluster the rooms move to other nodes, and only this
// node's clients are disconnected. Connections that are in no meeting do not delay the drain; in a final drain
// they close with the node.
func (d *drainer) runDrain(ctx context.Context, final bool) {
	d.log.Info("draining", "timeout", d.currentConfig().Drain.Timeout.String(), "people", d.rooms.CountParticipants(), "connections", d.dialects.countConnections())
	if d.node != nil {
		if err := d.node.Evacuate(ctx); err != nil {
			d.log.Warn("drain: could not hand over some rooms", "err", err)
		}
	}
	if d.recorder != nil {
		d.recorder.HandOver(ctx)
	}
	end := time.Now().Add(d.currentConfig().Drain.Timeout)
	d.waitForMeetings(ctx, end)
	if d.recorder != nil { // captures that no node has accepted, compositions, uploads and copies
		waitUntil(ctx, end, d.recorder.IsIdle)
	}
	if d.rooms.CountParticipants() == 0 && final {
		return
	}
	ends := d.listClosers(ctx, final)
	begin := time.Now()
	for i, end := range ends {
		at := begin.Add(d.currentConfig().Drain.Spread * time.Duration(i) / time.Duration(len(ends)))
		if !waitUntil(ctx, at, func() bool { return false }) {
			return
		}
		end()
	}
	// Give the last messages time to be sent; finished connections close by themselves.
	waitUntil(ctx, time.Now().Add(flushDelay), func() bool { return d.dialects.countConnections() == 0 })
}

// waitForMeetings waits until all meetings are over or until end. It warns the participants shortly before end.
func (d *drainer) waitForMeetings(ctx context.Context, end time.Time) {
	if d.rooms.CountParticipants() == 0 {
		return
	}
	var empty time.Time // when the node became empty
	over := func() bool {
		if d.rooms.CountParticipants() > 0 {
			empty = time.Time{}
		} else if empty.IsZero() {
			empty = time.Now()
		}
		return !empty.IsZero() && time.Since(empty) >= rejoinGrace
	}
	if !waitUntil(ctx, end.Add(-restartNotice), over) {
		return
	}
	for !over() && time.Now().Before(end) {
		d.mu.Lock()
		if ctx.Err() == nil { // a warning must not follow its cancellation
			d.announceRestart(end)
		}
		d.mu.Unlock()
		next := time.Now().Add(time.Second) // then warn participants who have joined since
		if next.After(end) {
			next = end
		}
		if !waitUntil(ctx, next, over) {
			return
		}
	}
}

// announceRestart notifies this node's clients of the time at which they will be disconnected. Some clients have only
// a hidden session. It must be called with d.mu held.
func (d *drainer) announceRestart(at time.Time) {
	for _, x := range d.rooms.SessionsWithHidden() {
		if !belongsToFederation(x) {
			x.Warn(at)
		}
	}
}

// belongsToFederation distinguishes the federation's sessions from LiveKit clients, which have the same dialect name.
func belongsToFederation(x bridge.LocalSession) bool {
	return x.Dialect == federation && !x.Companion && (x.Kind == bridge.Federated || x.Kind.Hidden())
}

// isLastNode reports whether there is no other node to which clients could reconnect.
func (d *drainer) isLastNode() bool {
	return d.node == nil || !d.node.HasOtherNodes()
}

const (
	restartNotice = time.Minute     // how long before the disconnect participants are warned
	rejoinGrace   = 3 * time.Second // time for a meeting's only participant to return after a page reload
	flushDelay    = 300 * time.Millisecond
	pollInterval  = 50 * time.Millisecond // how often waitUntil evaluates its condition
)

// waitUntil waits until the time at, or until done returns true. It returns false if ctx ended.
func waitUntil(ctx context.Context, at time.Time, done func() bool) bool {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for !done() && time.Now().Before(at) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}

// listClosers returns the steps that disconnect the remaining clients.
func (d *drainer) listClosers(ctx context.Context, final bool) []func() {
	switch {
	case d.node != nil:
		return d.sessionClosers(d.rooms.SessionsWithHidden())
	case d.rooms.CountParticipants() == 0: // the hidden users of applications remain
		return d.sessionClosers(d.rooms.Clients())
	}
	return d.roomClosers(ctx, final)
}

// roomClosers returns one function per occupied room, listed or not, that closes the room. A final drain also
// closes the empty listed rooms.
func (d *drainer) roomClosers(ctx context.Context, final bool) (ends []func()) {
	rooms := map[bridge.RoomID]bool{}
	for _, x := range slices.Concat(d.rooms.Sessions(), d.rooms.Clients()) {
		rooms[x.Room] = true
	}
	if final {
		listed, _ := d.rooms.List(ctx) // fails only if the drain was aborted
		for _, info := range listed {
			rooms[info.ID] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(rooms)) {
		ends = append(ends, func() { d.closeRoom(id) })
	}
	return ends
}

// sessionClosers returns one function per session that disconnects it.
func (d *drainer) sessionClosers(sessions []bridge.LocalSession) (ends []func()) {
	slices.SortStableFunc(sessions, func(a, b bridge.LocalSession) int { return drainRank(a) - drainRank(b) })
	for _, x := range sessions {
		end := func() {
			ctx, cancel := context.WithTimeout(d.life.ctx, time.Second)
			defer cancel()
			if err := x.Dismiss(ctx); err != nil {
				d.log.Warn("drain: could not disconnect a participant", "room", string(x.Room), "participant", x.Self, "err", err)
			}
		}
		switch {
		case belongsToFederation(x): // the federation removes its own participants
		case x.Dialect == "admin": // admin observers stay until the end
		default:
			ends = append(ends, end)
		}
	}
	return ends
}

// drainRank orders the sessions of a drain. Clients that do not reconnect come last.
// Otherwise hidden sessions come first: a client follows several rooms through such a session, and ending it closes
// the client's connection.
func drainRank(x bridge.LocalSession) (rank int) {
	if x.Shows.Has(bridge.NoReconnect) {
		rank = 2
	}
	if !x.Kind.Hidden() {
		rank++
	}
	return rank
}

// closeRoom closes a room with the reason ByShutdown.
func (d *drainer) closeRoom(room bridge.RoomID) {
	ctx, cancel := context.WithTimeout(d.life.ctx, time.Second)
	defer cancel()
	err := bridge.RunCommands(ctx, d.rooms, room, "admin", bridge.CloseRoom{Reason: bridge.ByShutdown})
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		d.log.Warn("drain: could not close a room", "room", string(room), "err", err)
	}
}

// stop aborts the final drain and prevents new ones. In a cluster it removes this node's clients from their rooms,
// which continue on other nodes.
func (d *drainer) stop(context.Context) error {
	d.mu.Lock()
	d.shuttingDown = true
	d.mu.Unlock()
	d.skipFinal()
	if d.node == nil {
		return nil
	}
	var all sync.WaitGroup
	for _, end := range d.sessionClosers(d.rooms.SessionsWithHidden()) {
		all.Go(end)
	}
	all.Wait()
	return nil
}
