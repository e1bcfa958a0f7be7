package livekit

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
)

// joinedAgentPath is where a worker of @livekit/agents connects if its URL ends in the default prefix: it appends
// "agent" without a slash.
const joinedAgentPath = "/" + Name + "agent"

// Paths implements dialects.PathDialect.
func (*Dialect) Paths() []string { return []string{joinedAgentPath} }

const (
	agentProtocol = 1
	registerTime  = 10 * time.Second
	meetingScan   = time.Second // between searches for meetings in AgentConfig.Rooms
	loadStep      = 0.05        // a smaller change of the load is not advertised immediately
)

// worker serves the connection of one agent worker.
type worker struct {
	d          *server
	c          *dialects.Conn
	key        Key // signs the tokens of the worker's jobs
	useJSON    bool
	bus        *bridge.Session // nil until the worker has registered
	entry      workerEntry     // as last advertised
	permission *livekit.ParticipantPermission
	load       float64
	full       bool
	jobs       map[string]*job
	rooms      map[bridge.RoomID]*jobRoom
	meetings   map[bridge.RoomID]time.Time // creation times of the occupied rooms at the last scan
}

// workerHandler serves the worker protocol. Its frames are not recorded, because they contain tokens.
func (d *server) workerHandler(w http.ResponseWriter, r *http.Request) {
	if !websocket.IsWebSocketUpgrade(r) {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	p, err := d.authenticate(r.Context(), r)
	switch {
	case err != nil:
	case !p.Video.Agent:
		err = bridge.Errorf(bridge.Forbidden, "permissions denied: the token lacks the agent grant")
	case p.Video.RoomJoin || p.Video.Room != "": // a participant can have the agent grant too, but a worker serves all rooms
		err = bridge.Errorf(bridge.Forbidden, "permissions denied: a worker's token must have neither roomJoin nor a room")
	}
	if err != nil {
		writeRefusal(w, err)
		return
	}
	env, l := d.env, limits(0)
	env.Observer, env.Tap, l.Join = nil, nil, registerTime
	dialects.Serve(w, r, env, dialects.Options{Limits: l}, &worker{d: d, key: p.key, jobs: map[string]*job{}, rooms: map[bridge.RoomID]*jobRoom{}})
}

// Open implements dialects.ConnHandler.
func (w *worker) Open(_ context.Context, c *dialects.Conn) error {
	w.c = c
	return nil
}

func (w *worker) refuse(reason string) error {
	w.c.Refused()
	return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: truncate(reason, 123)}
}

// Frame implements dialects.ConnHandler. Like LiveKit's server, it ignores migrate_job.
func (w *worker) Frame(ctx context.Context, _ *dialects.Conn, f dialects.Frame) error {
	q := &livekit.WorkerMessage{}
	w.useJSON = !f.Binary
	switch err := decodeRequest(f.Data, w.useJSON, w.d.cfg.MaxRequestElements, q); {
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
	return w.c.WriteFrame(dialects.Frame{Binary: !w.useJSON, Data: data})
}

func (w *worker) id() string { return workerPrefix + w.entry.ID.String() }

func (w *worker) onRegister(ctx context.Context, q *livekit.RegisterWorkerRequest) error {
	if err := checkAgentName(q.GetAgentName(), q.GetDeployment()); err != nil {
		return w.refuse(bridge.MessageOf(err))
	}
	if livekit.JobType_name[int32(q.GetType())] == "" || len(q.GetNamespace()) > maxIdentity {
		return w.refuse("unknown job type, or the namespace is too long")
	}
	if w.permission = q.GetAllowedPermissions(); w.permission == nil {
		w.permission = &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishData: true, CanUpdateMetadata: true}
	}
	w.entry = workerEntry{ID: bridge.NewParticipantID(), Kind: workerKind{q.GetAgentName(), q.GetNamespace(), q.GetDeployment(), q.GetType()}}
	bus, err := w.c.Join(ctx, w.d.pool.bus.JoinRequest(w.entry.ID))
	if err != nil {
		return err
	}
	w.bus, w.c.Log = bus, w.c.Log.With("worker", w.id(), "agent", q.GetAgentName())
	w.d.pool.counts.Workers.Add(1)
	for _, other := range readWorkers(bus.At) {
		if time.Since(other.At) > 2*advertiseTime {
			_ = sendToWorker(ctx, bus, other.ID, topicProbe, nil) // deletes the document of a lost worker
		}
	}
	bus.At = bridge.Snapshot{}
	if err := w.heartbeat(ctx); err != nil {
		return err
	}
	if q.GetAgentName() == "" && w.d.pool.rooms != nil {
		w.c.After(meetingScan, w.scanMeetings)
	}
	w.c.Log.Info("agent worker registered", "type", q.GetType().String())
	info := serverInfo()
	info.AgentProtocol = agentProtocol
	return w.send(&livekit.ServerMessage{Message: &livekit.ServerMessage_Register{Register: &livekit.RegisterWorkerResponse{WorkerId: w.id(), ServerInfo: info}}})
}

// checkKey ends the connection if a reload has removed or changed the worker's key.
func (w *worker) checkKey() error {
	if now, _ := w.d.keys.find(w.key.Key); now != w.key {
		return w.refuse("the API key is no longer valid")
	}
	return nil
}

func (w *worker) heartbeat(ctx context.Context) error {
	if err := w.checkKey(); err != nil {
		return err
	}
	w.c.After(advertiseTime, w.heartbeat)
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

// scanMeetings dispatches the unnamed agent to the meetings in AgentConfig.Rooms that other dialects have started.
func (w *worker) scanMeetings(ctx context.Context) error {
	w.c.After(meetingScan, w.scanMeetings)
	all, err := w.d.pool.directory.List(ctx)
	if err != nil {
		w.c.Log.Warn("automatic dispatch: could not list the rooms", "err", err)
		return nil
	}
	before := w.meetings
	w.meetings = map[bridge.RoomID]time.Time{}
	for _, r := range all {
		if r.Members == 0 || !w.d.pool.rooms.MatchString(string(r.ID)) || !w.d.admitsTokens(r) {
			continue
		}
		if before[r.ID].Equal(r.Created) || w.d.asModerator(ctx, r.ID, func(x *bridge.Session) error {
			if _, configured := findMarker(x.At, docConfigured); configured || slices.ContainsFunc(x.At.Participants, isNative) {
				return nil
			}
			return w.d.dispatchAutomatically(ctx, x)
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
	var o jobOffer
	if m, ok := e.(bridge.Data); ok && m.Topic == topicOffer && json.Unmarshal(m.Data, &o) == nil {
		return w.onOffer(ctx, o)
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

// Close implements dialects.ConnHandler. Unanswered offers and watched dispatches go to other workers.
func (w *worker) Close(ctx context.Context, _ *dialects.Conn, _ error) {
	if w.bus == nil {
		return
	}
	w.d.pool.counts.Workers.Add(-1)
	_ = deleteDoc(ctx, w.bus, w.id()) // on failure, the next offer deletes it
	for _, j := range w.jobs {
		if j.assigned {
			w.d.pool.counts.Jobs.Add(-1)
		} else {
			w.decline(ctx, j)
		}
	}
	for _, r := range w.rooms {
		for _, x := range r.watches {
			w.d.pool.offer(ctx, x.offer)
		}
	}
}
