package livekit

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// AgentConfig is the dialects.livekit.agents section of the configuration.
type AgentConfig struct {
	// Names of rooms in which meetings without a LiveKit client also get the unnamed agent; * matches any text. In development mode: all rooms.
	Rooms []string
	// Show the final transcriptions of agents to clients of other dialects as chat messages.
	TranscriptionChat bool
	// Maximum number of agent dispatches in one room.
	MaxDispatches int
	// Maximum number of concurrent jobs of one worker. Further jobs go to other workers.
	MaxJobs int
}

func (c AgentConfig) validate() error {
	if c.MaxDispatches <= 0 || c.MaxJobs <= 0 {
		return errors.New("agents: max_dispatches and max_jobs must be positive")
	}
	return nil
}

// AgentCounts holds the agent metrics of a node. Workers and Jobs are gauges; the others are counters.
type AgentCounts struct{ Workers, Jobs, Unassigned, Limited atomic.Int64 }

// AgentCounts returns the dialect's agent metrics.
func (d *Dialect) AgentCounts() *AgentCounts { return &d.agents }

// workerPool finds workers on all nodes. Each worker's connection joins a bus and describes the worker in a shared
// document there.
type workerPool struct {
	bus       dialects.Bus
	env       dialects.Env
	counts    *AgentCounts
	rooms     *regexp.Regexp // see AgentConfig.Rooms; may be nil
	directory *dialects.Directory
}

func newWorkerPool(env dialects.Env, c AgentConfig, counts *AgentCounts) (*workerPool, error) {
	if env.Dev {
		c.Rooms = []string{"*"}
	}
	rooms, err := compileOpenRooms(c.Rooms)
	derive := func(use string) string { return hex.EncodeToString(env.IDs.Key("livekit agents " + use)[:16]) }
	bus := dialects.NewBus(Name, bridge.RoomID(Name+"*"+derive("name")), bridge.Secret(derive("secret")))
	return &workerPool{bus, env, counts, rooms, dialects.NewDirectory(env.Host)}, err
}

const (
	workerPrefix = "AW_"             // starts a worker's id, which is also the key of its document
	topicOffer   = Name + "/job"     // a jobOffer
	topicProbe   = Name + "/present" // ignored; the sender only learns that the worker is connected

	advertiseTime = time.Minute // between the updates of an unchanged worker's document
)

// workerKind is the set of workers that can replace each other.
type workerKind struct {
	Name, Namespace, Deployment string
	Type                        livekit.JobType
}

// workerEntry is a worker's document on the bus.
type workerEntry struct {
	ID   bridge.ParticipantID
	Kind workerKind
	Load float64 // from 0 to 1; a worker at 1 gets no job
	At   time.Time
}

// jobOffer asks one worker of a kind to take a job. The worker reads the dispatch from the room.
type jobOffer struct {
	Kind     workerKind
	Room     bridge.RoomID
	Dispatch string
	// Target is the participant of a publisher or participant job. If it is zero for such a kind, the worker's
	// connection watches the room and creates one offer for each participant.
	Target bridge.ParticipantID   `json:",omitzero"`
	Tried  []bridge.ParticipantID `json:",omitempty"` // workers that have declined
}

func (o jobOffer) isWatch() bool { return o.Kind.Type != livekit.JobType_JT_ROOM && o.Target.IsZero() }

// withWorkers calls f with a session on the bus and the registered workers. It returns NotFound if no worker has
// ever registered.
func (p *workerPool) withWorkers(ctx context.Context, f func(*bridge.Session, []workerEntry) error) error {
	req := p.bus.JoinRequest(bridge.ParticipantID{})
	req.Create = nil
	s, err := p.env.Host.Join(ctx, req)
	if err != nil {
		return err
	}
	defer func() { _ = s.Leave(ctx, bridge.ByWish) }() // a failed Leave needs no cleanup
	return f(s, readWorkers(s.At))
}

func readWorkers(at bridge.Snapshot) (all []workerEntry) {
	for _, doc := range at.Docs {
		var w workerEntry
		if json.Unmarshal(doc.Value, &w) == nil {
			all = append(all, w)
		}
	}
	return all
}

// sendToWorker deletes the document of a worker that is gone, which remains if the worker's node has failed.
func sendToWorker(ctx context.Context, s *bridge.Session, id bridge.ParticipantID, topic string, data []byte) error {
	err := s.Do(ctx, bridge.Send{To: id, Topic: topic, Data: data})
	if bridge.CodeOf(err) == bridge.NotFound {
		_ = deleteDoc(ctx, s, workerPrefix+id.String()) // another node may have deleted it
	}
	return err
}

func deleteDoc(ctx context.Context, s *bridge.Session, key string) error {
	return s.Do(ctx, bridge.PutDoc{Key: key, IfVersion: bridge.AnyVersion})
}

// launch offers a dispatch once to each kind of worker that has its agent name. Without one, it is dropped.
func (p *workerPool) launch(ctx context.Context, room bridge.RoomID, d *livekit.AgentDispatch) {
	var kinds []workerKind
	err := p.withWorkers(ctx, func(s *bridge.Session, all []workerEntry) error {
		for _, w := range all {
			if w.Kind.Name == d.GetAgentName() && w.Kind.Deployment == d.GetDeployment() && !slices.Contains(kinds, w.Kind) {
				kinds = append(kinds, w.Kind)
				p.offerVia(ctx, s, all, jobOffer{Kind: w.Kind, Room: room, Dispatch: d.GetId()})
			}
		}
		return nil
	})
	if len(kinds) == 0 && d.GetAgentName() != "" {
		p.reportUnassigned(room, d.GetAgentName(), err)
	}
}

// offer sends an offer to a worker that has not declined it yet.
func (p *workerPool) offer(ctx context.Context, o jobOffer) {
	err := p.withWorkers(ctx, func(s *bridge.Session, all []workerEntry) error {
		p.offerVia(ctx, s, all, o)
		return nil
	})
	if err != nil {
		p.reportUnassigned(o.Room, o.Kind.Name, err)
	}
}

func (p *workerPool) offerVia(ctx context.Context, s *bridge.Session, all []workerEntry, o jobOffer) {
	var err error
	for id, ok := pickWorker(all, o); ok; id, ok = pickWorker(all, o) {
		o.Tried = append(slices.Clip(o.Tried), id)
		data, _ := json.Marshal(o) // encoding strings and ids cannot fail
		if err = sendToWorker(ctx, s, id, topicOffer, data); err == nil {
			return
		}
	}
	p.reportUnassigned(o.Room, o.Kind.Name, err)
}

// pickWorker chooses a worker at random, weighted by its free capacity.
func pickWorker(all []workerEntry, o jobOffer) (id bridge.ParticipantID, ok bool) {
	total := 0.0
	for _, w := range all {
		free := 1 - w.Load
		if o.isWatch() {
			free = 1
		}
		if w.Kind != o.Kind || free <= 0 || slices.Contains(o.Tried, w.ID) {
			continue
		}
		if total += free; rand.Float64()*total <= free {
			id, ok = w.ID, true
		}
	}
	return id, ok
}

func (p *workerPool) reportUnassigned(room bridge.RoomID, agent string, err error) {
	p.counts.Unassigned.Add(1)
	p.env.Log.Warn("agent job not assigned: no worker is available", "room", string(room), "agent", agent, "err", err)
}

// isGone reports whether the worker with an id has disconnected.
func (p *workerPool) isGone(ctx context.Context, workerID string) bool {
	var id bridge.ParticipantID
	return id.UnmarshalText([]byte(strings.TrimPrefix(workerID, workerPrefix))) != nil ||
		bridge.CodeOf(p.withWorkers(ctx, func(s *bridge.Session, _ []workerEntry) error {
			return sendToWorker(ctx, s, id, topicProbe, nil)
		})) == bridge.NotFound
}
