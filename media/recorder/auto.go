package recorder

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

const (
	// AutoKey is the Key of the recording that bridge.Settings.AutoRecord starts.
	AutoKey = "auto"

	maxPlan       = 32 << 10
	planLife      = 30 * 24 * time.Hour
	retryInterval = 5 * time.Second
	batchInterval = 100 * time.Millisecond // between the passes for one room
)

type storedPlan struct {
	Dialect string
	Plan    []byte
}

func (s *Service) planTicket(room bridge.Info) bridge.Secret {
	return s.ticket(strconv.FormatInt(room.Created.UnixMicro(), 10) + "/" + string(room.ID))
}

// SetPlan implements recording.Service.
func (s *Service) SetPlan(ctx context.Context, room bridge.RoomID, dialect string, plan []byte, samples ...recording.Request) error {
	if len(plan) > maxPlan {
		return bridge.Errorf(bridge.BadRequest, "the automatic recordings are described by more than %d bytes", maxPlan)
	}
	for _, sample := range samples {
		if _, err := s.normalize(ctx, sample); err != nil {
			return err
		}
	}
	info, err := s.cfg.Rooms.Lookup(ctx, room)
	if err != nil {
		return err
	}
	value, err := json.Marshal(storedPlan{dialect, plan})
	if err != nil {
		return err
	}
	return s.cfg.Tickets.Put(ctx, persist.TicketRecording, s.planTicket(info), value, time.Now().Add(planLife))
}

// A Planner passes a plan to its dialect; see dialects.RecordingPlanner.
type Planner func(dialect string, plan []byte, c persist.RoomChange) []recording.Request

// Starter starts the automatic recordings of the rooms that this node owns. It observes rooms before the Service
// exists, because rooms are opened earlier.
type Starter struct {
	ready   chan struct{} // closed when s and plan are set
	service *Service
	plan    Planner

	ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex // orders new tasks and Close
	tasks  sync.WaitGroup
}

// NewStarter returns a Starter that waits for Run. The caller must call Close.
func NewStarter() *Starter {
	st := &Starter{ready: make(chan struct{})}
	st.ctx, st.cancel = context.WithCancel(context.Background())
	return st
}

// Run lets the Starter work. It must be called at most once.
func (st *Starter) Run(s *Service, plan Planner) {
	st.service, st.plan = s, plan
	close(st.ready)
}

// Close stops the Starter, and waits for its goroutines.
func (st *Starter) Close() {
	st.mu.Lock()
	st.cancel()
	st.mu.Unlock()
	st.tasks.Wait()
}

// Observe implements bridge.LocalConfig.Observe.
func (st *Starter) Observe(at bridge.Snapshot) bridge.Observer {
	w := &watch{Starter: st, room: at.Room, people: attendance{}}
	for _, p := range at.Participants {
		w.observe(bridge.Joined{P: p})
	}
	return w.observe
}

// watch is the state of one room. It has a goroutine only while there is work.
type watch struct {
	*Starter

	state    sync.Mutex
	room     bridge.Info
	people   attendance
	meeting  *meeting  // nil before the first join
	over     time.Time // from when a join starts a new meeting
	due      bool      // a pass is needed
	working  bool
	unneeded bool // the meeting has no plan
}

// meeting holds the automatic recordings of one meeting. Only the watch's goroutine uses its plan and keys.
type meeting struct {
	since   time.Time // of the earliest join
	stopped bool      // the room's recording has stopped since the last pass

	plan    *storedPlan // nil until it is loaded
	settled map[string]bool
	started map[string]time.Time // Created of the recording that this node started last
	failed  map[string]bool      // a failure to start was stored
	warned  bool
}

func newMeeting(since time.Time) *meeting {
	return &meeting{since: since, settled: map[string]bool{}, started: map[string]time.Time{}, failed: map[string]bool{}}
}

func (w *watch) observe(event bridge.Event) {
	w.state.Lock()
	defer w.state.Unlock()
	switch e := event.(type) {
	case bridge.Joined:
		w.noteJoin(e.P)
	case bridge.Left:
		delete(w.people, e.P.ID)
		w.over = time.Now().Add(graceAfter(e.Reason))
		return
	case bridge.RoomChanged:
		w.noteStop(!w.room.Stream.Equal(e.Room.Stream)) // a recording or a stream may have ended beside the other
		w.room = e.Room
	case bridge.Recording:
		w.noteStop(!e.On)
	case bridge.Ended:
		clear(w.people)
	case bridge.Published, bridge.PublicationChanged:
		if w.unneeded {
			return
		}
	default:
		return
	}
	if w.due = len(w.people) > 0 && (w.room.AutoRecord || !w.unneeded); w.due && !w.working {
		w.startWork()
	}
}

func (w *watch) noteStop(hasStopped bool) {
	if w.meeting != nil && hasStopped {
		w.meeting.stopped = true
	}
}

func (w *watch) startWork() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.working = w.ctx.Err() == nil; w.working {
		w.tasks.Go(w.work)
	}
}

func (w *watch) noteJoin(p bridge.Participant) {
	if len(w.people) == 0 && !time.Now().Before(w.over) {
		w.meeting, w.unneeded = newMeeting(p.Joined), false
	}
	w.people.add(p)
	if w.meeting != nil && p.Joined.Before(w.meeting.since) { // after a failover, participants return in any order
		w.meeting.since = p.Joined
	}
}

func (w *watch) work() {
	select {
	case <-w.ready:
	case <-w.ctx.Done():
		return
	}
	for again := false; ; {
		w.state.Lock()
		if w.working = (w.due || again) && len(w.people) > 0 && w.meeting != nil; !w.working {
			w.state.Unlock()
			return
		}
		m, room, since := w.meeting, w.room, w.meeting.since
		if m.stopped {
			clear(m.settled)
		}
		w.due, m.stopped = false, false
		w.state.Unlock()
		wait := batchInterval
		if again = !w.pass(m, room, since); again {
			wait = retryInterval
		}
		if !bridge.Sleep(w.ctx, wait) {
			return
		}
	}
}

// pass starts the recordings that the room lacks, and reports whether none is left to retry.
func (w *watch) pass(m *meeting, room bridge.Info, since time.Time) (done bool) {
	requests, err := w.plannedRequests(m, room)
	if room.AutoRecord {
		requests = append(requests, recording.Request{Key: AutoKey})
	}
	done = err == nil
	for _, req := range requests {
		if req.Room = room.ID; m.settled[req.Key] {
			continue
		}
		settled, err := w.ensure(m, req, room.Created, since)
		failed := err != nil && w.ctx.Err() == nil && bridge.CodeOf(err) != bridge.NotFound
		if failed && !m.warned {
			m.warned = true
			w.service.log.Warn("starting an automatic recording failed", "room", string(room.ID), "err", err)
		}
		m.settled[req.Key], done = settled, done && settled
	}
	return done
}

func (w *watch) plannedRequests(m *meeting, room bridge.Info) (requests []recording.Request, err error) {
	if m.plan == nil {
		value, err := w.service.cfg.Tickets.Get(w.ctx, w.service.planTicket(room))
		if err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return nil, err
		}
		m.plan = &storedPlan{}
		_ = json.Unmarshal(value, m.plan) // fails if there is no plan
		w.state.Lock()
		w.unneeded = m.plan.Dialect == "" && w.meeting == m
		w.state.Unlock()
	}
	if m.plan.Dialect == "" {
		return nil, nil
	}
	at, err := bridge.ReadRoom(w.ctx, w.service.cfg.Rooms, room.ID, Dialect)
	for _, p := range at.Participants {
		c := persist.RoomChange{Event: bridge.Joined{P: p}, At: time.Now(), Room: at.Room, Participant: p}
		requests = append(requests, w.plan(m.plan.Dialect, m.plan.Plan, c)...)
		for _, pub := range at.Publications {
			if pub.Owner == p.ID {
				c.Event = bridge.Published{Pub: pub}
				requests = append(requests, w.plan(m.plan.Dialect, m.plan.Plan, c)...)
			}
		}
	}
	return requests, err
}

// ensure starts a recording unless the meeting already has it, and reports whether that needs no further attempt.
func (w *watch) ensure(m *meeting, req recording.Request, roomCreated, since time.Time) (settled bool, err error) {
	switch last, err := w.service.cfg.Store.Latest(w.ctx, req.Room, req.Key); {
	case err != nil && bridge.CodeOf(err) != bridge.NotFound:
		return false, err
	case last.Created.Before(m.started[req.Key]): // stopped and deleted
		return true, nil
	case last.State.Running(): // a local capture reports its end by an event; another node may have died
		j := w.service.findJob(last.ID)
		return j != nil && j.isCapturing(), nil
	case !last.Interrupted && last.Ended.After(since):
		return true, nil
	case last.Outcome == recording.Failed && time.Since(m.started[req.Key]) < retryInterval: // it may fail every time
		return false, nil
	}
	return w.start(m, req, roomCreated)
}

// start starts a recording. Its first failure in a meeting is stored as a failed recording.
func (w *watch) start(m *meeting, req recording.Request, roomCreated time.Time) (settled bool, err error) {
	r, err := w.service.Start(w.ctx, req)
	switch bridge.CodeOf(err) {
	case 0:
		m.started[req.Key] = r.Created
		return true, nil
	case bridge.Exists:
		return false, nil
	case bridge.NotFound: // the subject has left
		return true, err
	case bridge.Unavailable, bridge.TooMany, bridge.Internal:
	default:
		settled = true
	}
	if !m.failed[req.Key] && !errors.Is(err, errDraining) { // the room of a draining node moves to another one
		m.failed[req.Key] = w.service.storeFailedStart(w.ctx, req, roomCreated, err, !settled) == nil
	}
	return settled, err
}

// storeFailedStart stores and reports a failed recording for a request that Start has refused.
func (s *Service) storeFailedStart(ctx context.Context, req recording.Request, roomCreated time.Time, cause error, retried bool) error {
	req.Scope, req.Group, req.Path, req.S3 = cmp.Or(req.Scope, recording.Room), cmp.Or(req.Group, string(req.Room)), "", nil
	now := time.Now().UTC()
	r := recording.Recording{
		Request: req, ID: bridge.NewUUID(), Node: s.cfg.Node, RoomCreated: roomCreated, Created: now, Updated: now, Ended: now,
		State: recording.Failed, Reason: recording.ReasonStart + ": " + bridge.MessageOf(cause),
	}
	r.Outputs = endOutputs(req.Outputs[:min(len(req.Outputs), maxOutputs)], r.Reason)
	room, err := s.cfg.Rooms.Lookup(ctx, req.Room)
	r.Title, r.Unlisted, r.NoWebhooks = room.Title, room.Unlisted || err != nil, !room.HasWebhooks()
	e := recording.Entry{Recording: r, Interrupted: retried}
	if err = s.cfg.Store.Create(ctx, e); err == nil {
		s.notify(e)
	}
	return err
}
