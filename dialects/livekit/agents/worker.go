package agents

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

const (
	agentProtocol = 1
	registerTime  = 10 * time.Second
	meetingScan   = time.Second // between searches for meetings in Config.Rooms
	loadStep      = 0.05        // a smaller change of the load is not advertised immediately
)

// worker serves the connection of one agent worker.
type worker struct {
	service    *Service
	conn       *dialects.Conn
	key        Key // signs the tokens of the worker's jobs
	useJSON    bool
	bus        *bridge.Session // nil until the worker has registered
	entry      workerEntry     // as last advertised
	permission *livekit.ParticipantPermission
	load       float64
	full       bool
	searched   bool // no worker has disconnected since the last search for orphans
	jobs       map[string]*job
	rooms      map[bridge.RoomID]*jobRoom
	meetings   map[bridge.RoomID]time.Time // creation times of the occupied rooms at the last scan
}

// Key is the API key with which a worker has connected.
type Key struct {
	Name  string
	Sign  func(ctx context.Context, grants *auth.ClaimGrants, life time.Duration) (string, error) // signs a job's token
	Valid func() bool                                                                             // false after a reload has removed or changed the key
}

// ServeWorker serves the worker protocol. Its frames are not recorded, because they contain tokens.
func (s *Service) ServeWorker(w http.ResponseWriter, r *http.Request, l dialects.Limits, key Key) {
	env := s.env
	env.Observer, env.Tap, l.Join = nil, nil, registerTime
	dialects.Serve(w, r, env, dialects.Options{Limits: l}, &worker{service: s, key: key, jobs: map[string]*job{}, rooms: map[bridge.RoomID]*jobRoom{}})
}

// Open implements dialects.ConnHandler.
func (w *worker) Open(_ context.Context, c *dialects.Conn) error {
	w.conn = c
	return nil
}

func (w *worker) refuse(reason string) error {
	w.conn.Refused()
	return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: api.Truncate(reason, 123)}
}

// Frame implements dialects.ConnHandler. Like LiveKit's server, it ignores migrate_job.
func (w *worker) Frame(ctx context.Context, _ *dialects.Conn, f dialects.Frame) error {
	q := &livekit.WorkerMessage{}
	w.useJSON = !f.Binary
	switch err := api.DecodeRequest(f.Data, w.useJSON, w.service.cfg.MaxRequestElements, q); {
	case err != nil:
		return w.refuse("invalid WorkerMessage")
	case q.GetPing() != nil:
		pong := &livekit.WorkerPong{LastTimestamp: q.GetPing().GetTimestamp(), Timestamp: time.Now().UnixMilli()}
		return w.send(&livekit.ServerMessage{Message: &livekit.ServerMessage_Pong{Pong: pong}})
	case (q.GetRegister() != nil) != (w.bus == nil):
		return w.refuse("a worker must register once, before any other request")
	}
	switch m := q.GetMessage().(type) {
	case *livekit.WorkerMessage_Register:
		return w.onRegister(ctx, m.Register)
	case *livekit.WorkerMessage_UpdateWorker:
		return w.onUpdateWorker(ctx, m.UpdateWorker)
	case *livekit.WorkerMessage_Availability:
		return w.onAvailability(ctx, m.Availability)
	case *livekit.WorkerMessage_UpdateJob:
		w.onUpdateJob(ctx, m.UpdateJob)
	case *livekit.WorkerMessage_SimulateJob:
		return w.onSimulateJob(ctx, m.SimulateJob)
	}
	return nil
}

func (w *worker) send(m *livekit.ServerMessage) error {
	marshal := proto.Marshal
	if w.useJSON {
		marshal = protojson.Marshal
	}
	data, err := marshal(m)
	if err != nil {
		return err
	}
	return w.conn.WriteFrame(dialects.Frame{Binary: !w.useJSON, Data: data})
}

func (w *worker) id() string { return workerPrefix + w.entry.ID.String() }

func (w *worker) onRegister(ctx context.Context, q *livekit.RegisterWorkerRequest) error {
	if err := checkAgentName(q.GetAgentName(), q.GetDeployment()); err != nil {
		return w.refuse(bridge.MessageOf(err))
	}
	if livekit.JobType_name[int32(q.GetType())] == "" || len(q.GetNamespace()) > api.MaxIdentity {
		return w.refuse("unknown job type, or the namespace is too long")
	}
	if w.permission = q.GetAllowedPermissions(); w.permission == nil {
		w.permission = &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishData: true, CanUpdateMetadata: true}
	}
	w.entry = workerEntry{ID: bridge.NewParticipantID(), Kind: workerKind{q.GetAgentName(), q.GetNamespace(), q.GetDeployment(), q.GetType()}}
	bus, err := w.conn.Join(ctx, w.service.bus.JoinRequest(w.entry.ID))
	if err != nil {
		return err
	}
	w.bus, w.conn.Log = bus, w.conn.Log.With("worker", w.id(), "agent", q.GetAgentName())
	w.service.counts.Workers.Add(1)
	for _, other := range readWorkers(bus.At) {
		if time.Since(other.At) > 2*advertiseTime {
			_ = sendToWorker(ctx, bus, other.ID, topicProbe, nil) // deletes the document of a lost worker
		}
	}
	bus.At = bridge.Snapshot{}
	if err := w.heartbeat(ctx); err != nil {
		return err
	}
	if q.GetAgentName() == "" && w.service.automatic != nil {
		w.conn.After(meetingScan, w.scanMeetings)
	}
	w.conn.After(orphanScan, w.searchOrphans)
	w.conn.Log.Info("agent worker registered", "type", q.GetType().String())
	info := api.ServerInfo()
	info.AgentProtocol = agentProtocol
	return w.send(&livekit.ServerMessage{Message: &livekit.ServerMessage_Register{Register: &livekit.RegisterWorkerResponse{WorkerId: w.id(), ServerInfo: info}}})
}

// checkKey ends the connection if a reload has removed or changed the worker's key.
func (w *worker) checkKey() error {
	if !w.key.Valid() {
		return w.refuse("the API key is no longer valid")
	}
	return nil
}

func (w *worker) heartbeat(ctx context.Context) error {
	if err := w.checkKey(); err != nil {
		return err
	}
	w.conn.After(advertiseTime, w.heartbeat)
	w.searched = false // the last search may have missed a room that was failing over
	return w.advertise(ctx)
}

func (w *worker) effectiveLoad() float64 {
	if w.full {
		return 1
	}
	return w.load
}

func (w *worker) advertise(ctx context.Context) error {
	w.entry.Load, w.entry.At = w.effectiveLoad(), time.Now()
	data, err := json.Marshal(w.entry)
	if err != nil {
		return err
	}
	return w.bus.Do(ctx, bridge.PutDoc{Key: w.id(), Value: data, IfVersion: bridge.AnyVersion})
}

func (w *worker) onUpdateWorker(ctx context.Context, q *livekit.UpdateWorkerStatus) error {
	if q.Status != nil {
		w.full = q.GetStatus() != livekit.WorkerStatus_WS_AVAILABLE
	}
	if load := float64(q.GetLoad()); !math.IsNaN(load) {
		w.load = min(max(load, 0), 1)
	}
	if now := w.effectiveLoad(); math.Abs(now-w.entry.Load) < loadStep && (now == 1) == (w.entry.Load == 1) {
		return nil
	}
	return w.advertise(ctx)
}

// scanMeetings dispatches the unnamed agent to the meetings in Config.Rooms that other dialects have started.
func (w *worker) scanMeetings(ctx context.Context) error {
	w.conn.After(meetingScan, w.scanMeetings)
	all, err := w.service.directory.List(ctx)
	if err != nil {
		w.conn.Log.Warn("automatic dispatch: could not list the rooms", "err", err)
		return nil
	}
	before := w.meetings
	w.meetings = map[bridge.RoomID]time.Time{}
	for _, r := range all {
		if r.Members == 0 || !w.service.automatic.MatchString(string(r.ID)) || !w.service.rooms.AdmitsTokens(r) {
			continue
		}
		if before[r.ID].Equal(r.Created) || w.service.rooms.AsModerator(ctx, r.ID, func(x *bridge.Session) error {
			if isConfigured(x.At) || slices.ContainsFunc(x.At.Participants, api.IsNative) {
				return nil
			}
			return w.service.dispatchAutomatically(ctx, x)
		}) == nil {
			w.meetings[r.ID] = r.Created
		}
	}
	return nil
}

// Event implements dialects.ConnHandler.
func (w *worker) Event(ctx context.Context, _ *dialects.Conn, s *bridge.Session, e bridge.Event) error {
	if s != w.bus {
		return w.onRoomEvent(ctx, w.rooms[s.At.Room.ID], e)
	}
	switch e := e.(type) {
	case bridge.DocChanged:
		w.searched = w.searched && len(e.Doc.Value) > 0
	case bridge.Data:
		var o jobOffer
		switch {
		case json.Unmarshal(e.Data, &o) != nil:
		case e.Topic == topicOffer:
			return w.onOffer(ctx, o)
		case e.Topic == topicOrphans:
			w.adoptOrphans(ctx, o.Room, func(id string) bool { return id == workerPrefix+e.From.String() })
		}
	}
	return nil
}

// Lost implements dialects.ConnHandler. A worker reconnects by itself, and its jobs continue.
func (w *worker) Lost(ctx context.Context, _ *dialects.Conn, s *bridge.Session, _ error) error {
	if s == w.bus {
		return &dialects.Hangup{Code: websocket.CloseServiceRestart, Reason: "reconnect"}
	}
	return w.rejoinRoom(ctx, w.rooms[s.At.Room.ID])
}

// Close implements dialects.ConnHandler. Unanswered offers, running jobs and watched dispatches go to other workers.
func (w *worker) Close(ctx context.Context, _ *dialects.Conn, _ error) {
	if w.bus == nil {
		return
	}
	w.service.counts.Workers.Add(-1)
	_ = deleteDoc(ctx, w.bus, w.id()) // on failure, the next offer deletes it
	for _, j := range w.jobs {
		if j.assigned {
			w.service.counts.Jobs.Add(-1)
		} else {
			w.decline(ctx, j)
		}
	}
	for _, r := range w.rooms {
		for _, x := range r.watches {
			w.service.offer(ctx, x.offer)
		}
	}
	w.handOverJobs(ctx)
}
