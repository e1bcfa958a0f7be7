package livekit

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/cluster/livekit/internal/sdkhook"
)

const (
	lookTime    = time.Second      // poll interval for changes without a callback, such as names
	listTime    = 10 * time.Second // interval of ListParticipants calls
	speakerTime = 12 * time.Second // a node's speaker report expires after this
	maxNotes    = 1024
)

// roster adds the participants of a LiveKit room to the local room. It runs on the room's owner node while the
// room has a participant who is not from LiveKit.
type roster struct {
	server      *server
	host        bridge.Host
	room        bridge.RoomID
	remoteRoom  string
	cluster     string
	site        string
	language    *catalog.Language
	who         identity
	count       *counts
	log         *slog.Logger
	toActor     func(topic string, n nodeMessage) // may block until the room actor is free
	notifyLocal func(n bridge.Notice, to []bridge.ParticipantID)
	onCaption   func(dataPacket)
	looped      map[string]bool // identities that are not imported, because the room already has those participants

	ctx       context.Context
	stop      context.CancelFunc
	yields    chan struct{} // closed when another node has taken over the room
	yieldOnce sync.Once
	done      chan struct{}

	wake      chan struct{} // wake channel shared by all members' sessions
	connected chan connection
	listed    chan listing
	notes     chan receivedMessage
	listNow   chan struct{} // triggers an immediate ListParticipants call; capacity 1
	apiCalls  chan func()
	notices   chan func()
	captions  chan func()
	viewed    chan struct{} // nextView has changed; capacity 1
	nextView  atomic.Pointer[roomView]
	seated    atomic.Int64
	status    status
	outage    outageClock

	// Owned by the roster's goroutine.
	conn    *lksdk.Room // nil while disconnected
	feed    *connEvents
	idle    bool // LiveKit closed its room because it was empty
	next    time.Time
	wait    backoff
	list    time.Time // time of the next ListParticipants call
	asking  bool
	sid     string                   // the observer's SID on the current connection
	grace   time.Time                // after a lost connection, missing participants are kept until this time
	stale   map[string]bool          // SIDs that the SDK lists but the API does not
	members map[string]*remoteMember // by identity
	speaks  map[bridge.ParticipantID]speakers
	early   []earlyChat
	recent  []bridge.MessageID // see recordPublicChat

	view             roomView
	privateCallSince time.Time // zero unless view.hasPrivateCall
	locals           map[bridge.ParticipantID]*localMember
	except           []bridge.ParticipantID              // the local participants that are not admitted, sorted. Shared, do not modify
	listing          map[string]*livekit.ParticipantInfo // the latest; includes hidden participants
	unverified       []unverifiedNotice
	gap              bool // see reportGap
	reported         accessReport
	reportedAt       time.Time
	reachedAt        time.Time // the end of the latest outage
	silent           bool      // the members were marked as away before the SDK had reported a loss
}

// receivedMessage is a nodeMessage and its sender. The source is zero for this node.
type receivedMessage struct {
	topic  string
	source bridge.ParticipantID
	note   nodeMessage

	caption outgoing // with topicPacket
}

// speakers is a node's latest report of active speakers.
type speakers struct {
	who []string
	at  time.Time
}

// listing is the result of a ListParticipants call. before holds the participants that the SDK knew when the call
// started.
type listing struct {
	before map[string]string // identities by SID
	all    map[string]*livekit.ParticipantInfo
	err    error
}

// status is a connection's state, as reported by Peerings.
type status struct {
	mu    sync.Mutex
	state State
	since time.Time
	text  string
}

func (s *status) set(state State, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != state || s.since.IsZero() {
		s.state, s.since = state, time.Now()
	}
	if err != nil {
		s.text = err.Error()
	} else if state == Up {
		s.text = ""
	}
}

func (s *status) get() (State, time.Time, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.since, s.text
}

// start runs the roster in goroutines of tasks.
func (r *roster) start(ctx context.Context, tasks *sync.WaitGroup) {
	r.ctx, r.stop = context.WithCancel(ctx)
	r.looped, r.yields, r.done = map[string]bool{}, make(chan struct{}), make(chan struct{})
	r.wake, r.connected, r.listed = make(chan struct{}, 1), make(chan connection), make(chan listing)
	r.notes, r.listNow, r.apiCalls = make(chan receivedMessage, maxNotes), make(chan struct{}, 1), make(chan func(), maxQueuedCalls)
	r.stale, r.members, r.speaks = map[string]bool{}, map[string]*remoteMember{}, map[bridge.ParticipantID]speakers{}
	r.notices, r.viewed, r.locals = make(chan func(), maxQueuedCalls), make(chan struct{}, 1), map[bridge.ParticipantID]*localMember{}
	r.captions = make(chan func(), maxQueuedCaptions)
	r.feed = newConnEvents(r.count) // a placeholder that delivers no events
	r.status.set(Connecting, nil)
	r.outage.start(time.Now())
	tasks.Go(func() {
		defer close(r.done)
		var own sync.WaitGroup
		own.Go(func() { r.runCalls(r.apiCalls) })
		own.Go(func() { r.runCalls(r.notices) })
		own.Go(func() { r.runCalls(r.captions) })
		r.run(&own)
		r.stop()
		own.Wait()
	})
}

// close stops the roster. Its members leave the room.
func (r *roster) close() { r.stop() }

// yield stops a roster whose room has moved. Its members stay until the new node's roster takes them over.
func (r *roster) yield() { r.yieldOnce.Do(func() { close(r.yields) }) }

// put queues a message for the roster, or drops it if the queue is full.
func (r *roster) put(n receivedMessage) {
	select {
	case r.notes <- n:
	default:
		r.count.dropped.Add(1)
	}
}

func (r *roster) run(own *sync.WaitGroup) {
	tick := time.NewTicker(lookTime)
	defer tick.Stop()
	r.connectAsync(own)
	for {
		select {
		case <-r.ctx.Done():
			r.end(bridge.ByWish)
			return
		case <-r.yields:
			r.handOver()
			return
		case c := <-r.connected:
			r.handleConnectResult(c)
		case l := <-r.listed:
			r.applyListing(l)
		case <-r.wake:
			r.readEvents()
		case <-r.viewed:
			r.sync(time.Now())
		case <-r.feed.changed:
			r.sync(time.Now())
		case c := <-r.feed.chats:
			r.handleChat(c, bridge.ParticipantID{})
		case n := <-r.notes:
			r.handleNodeMessage(n)
		case <-r.feed.over:
			r.handleDisconnect()
		case <-r.listNow:
			r.list = time.Now()
			r.tick(time.Now(), own)
		case now := <-tick.C:
			r.tick(now, own)
		}
	}
}

// connectAsync starts a connection attempt in a goroutine.
func (r *roster) connectAsync(own *sync.WaitGroup) {
	r.next = time.Time{}
	own.Go(func() {
		events := newConnEvents(r.count)
		events.onCaption = r.onCaption
		c := r.server.connect(r.ctx, r.who, events, true, nil)
		select {
		case r.connected <- c:
		case <-r.ctx.Done():
			disconnect(c.room)
		}
	})
}

// disconnect disconnects room unless it is nil.
func disconnect(room *lksdk.Room) {
	if room != nil {
		sdkhook.Disconnect(room)
	}
}

// handleConnectResult handles the result of a connection attempt.
func (r *roster) handleConnectResult(c connection) {
	if c.err != nil {
		r.next = time.Now().Add(r.wait.next(c.err))
		r.outage.observeFailure(isUnavailable(c.err))
		if r.outage.isRunning() {
			r.discardRejections()
		}
		level := r.status.setFailed(c.err)
		r.log.Log(r.ctx, level, "could not connect to LiveKit; retrying", "err", c.err)
		return
	}
	r.wait.reset()
	r.conn, r.feed, r.idle = c.room, c.feed, false
	r.sid, r.list = c.room.LocalParticipant.SID(), time.Now()
	clear(r.stale)
	r.status.set(Up, nil)
	r.sync(time.Now())
}

// handleDisconnect handles a connection that the server or the SDK has ended.
func (r *roster) handleDisconnect() {
	why := r.conn.DisconnectReason()
	r.dropConn()
	r.count.lost.Add(1)
	r.log.Info("LiveKit connection for the participant list ended", "reason", why.String())
	switch why {
	case livekit.DisconnectReason_ROOM_CLOSED:
		r.idle = true
		r.outage.stop()
		r.leaveAll(bridge.ByWish) // the LiveKit room was empty
		r.status.set(Waiting, nil)
	case livekit.DisconnectReason_ROOM_DELETED:
		r.outage.stop()
		r.leaveAll(bridge.ByEnd)
		r.notifyLocal(bridge.NewNotice(noticeDeleted), slices.Collect(maps.Keys(r.locals)))
		r.next = time.Now().Add(refusedTime)
		r.status.set(Failed, bridge.Errorf(bridge.Closed, "the LiveKit room was deleted"))
	default:
		r.gap = true
		r.outage.start(time.Now())
		r.markAway(time.Now())
		r.next = time.Now().Add(r.wait.next(nil))
		r.status.set(Connecting, nil)
	}
}

// dropConn closes and clears the connection.
func (r *roster) dropConn() {
	disconnect(r.conn)
	r.conn, r.feed = nil, newConnEvents(r.count)
	r.silent = false
}

// markAway marks all members as temporarily disconnected after the connection is lost.
func (r *roster) markAway(lost time.Time) {
	r.grace = lost.Add(keepTime)
	for _, m := range r.members {
		if m.session == nil || m.away {
			continue
		}
		ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
		m.away = m.session.Away(ctx, true, time.Until(r.grace)) == nil
		cancel()
	}
}

func (r *roster) leaveAll(why bridge.Reason) {
	for _, m := range r.members {
		r.leave(m, why)
	}
	clear(r.members)
}

// end disconnects and removes all members.
func (r *roster) end(why bridge.Reason) {
	r.status.set(Waiting, nil)
	disconnect(r.conn)
	r.leaveAll(why)
}

// handOver waits until the room's new node has taken over all members, so that no client sees them leave.
func (r *roster) handOver() {
	r.status.set(Waiting, nil)
	disconnect(r.conn)
	ctx, cancel := context.WithTimeout(r.ctx, keepTime)
	defer cancel()
	for r.seated.Load() > 0 {
		select {
		case <-r.wake:
			for _, m := range r.members {
				if m.session == nil {
					continue
				}
				if _, err := m.session.Drain(r.ctx); err != nil {
					r.clearSession(m)
				}
			}
		case <-ctx.Done():
			r.leaveAll(bridge.ByMove)
		}
	}
}

// tick runs the periodic work.
func (r *roster) tick(now time.Time, own *sync.WaitGroup) {
	if r.conn == nil && !r.next.IsZero() && now.After(r.next) {
		r.status.set(Connecting, nil)
		r.connectAsync(own)
	}
	listIsDue := !r.asking && !now.Before(r.list)
	if (r.conn != nil || r.idle) && listIsDue {
		r.listAsync(own)
	}
	if r.conn == nil && !r.grace.IsZero() && now.After(r.grace) {
		r.grace = time.Time{}
		r.leaveAll(bridge.ByLoss)
	}
	r.sync(now)
}
