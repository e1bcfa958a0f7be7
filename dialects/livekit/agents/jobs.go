package agents

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

const (
	availabilityTime = 10 * time.Second // for a worker's response to an offer
	jobTokenLife     = time.Hour
	maxJobError      = 1024 // bytes

	attrAgentName = "lk.agent_name"
)

// job is a job that was offered or assigned to the worker.
type job struct {
	*livekit.Job
	offer    jobOffer // Dispatch is empty for a simulated job
	room     *jobRoom
	assigned bool
	adopted  bool // it was assigned to a worker that has disconnected
	agent    bridge.ParticipantID
	cancel   func() // cancels the timeout of the offer, or of the agent's absence
}

func (w *worker) onOffer(ctx context.Context, o jobOffer) error {
	if err := w.checkKey(); err != nil {
		_ = deleteDoc(ctx, w.bus, w.id()) // Close tries again
		w.service.offer(ctx, o)
		return err
	}
	if !o.isWatch() && (w.effectiveLoad() >= 1 || w.atJobLimit()) {
		w.service.offer(ctx, o)
		return nil
	}
	r, err := w.enterRoom(ctx, o.Room)
	if err != nil {
		w.service.reportUnassigned(o.Room, o.Kind.Name, err)
		return nil
	}
	defer w.releaseRoom(ctx, r)
	a := r.findDispatch(o.Dispatch)
	if a == nil {
		return nil // the dispatch was deleted
	}
	if o.isWatch() {
		w.watch(ctx, r, o, a)
		return nil
	}
	j := w.newJob(r, o)
	j.Metadata, j.Attributes = a.GetMetadata(), a.GetAttributes()
	if !o.Target.IsZero() {
		if j.Participant = w.participantInfo(r, o.Target); j.Participant == nil {
			return nil // the participant has left
		}
	}
	return w.requestAvailability(j)
}

func (w *worker) atJobLimit() bool {
	if len(w.jobs) < w.service.cfg.MaxJobs {
		return false
	}
	w.service.counts.Limited.Add(1)
	w.conn.Log.Warn("job declined: the worker has reached dialects.livekit.agents.max_jobs")
	return true
}

func (w *worker) newJob(r *jobRoom, o jobOffer) *job {
	now := time.Now().UnixNano()
	return &job{offer: o, room: r, Job: &livekit.Job{
		Id: newAgentID("AJ_"), DispatchId: o.Dispatch, Type: o.Kind.Type, Room: api.RoomInfo(r.at.Room), AgentName: o.Kind.Name,
		Deployment: o.Kind.Deployment, Namespace: o.Kind.Namespace, //nolint:staticcheck // old workers read it
		State: &livekit.JobState{Status: livekit.JobStatus_JS_RUNNING, WorkerId: w.id(), StartedAt: now, UpdatedAt: now},
	}}
}

// onSimulateJob offers the worker a job without a dispatch, in a room that exists.
func (w *worker) onSimulateJob(ctx context.Context, q *livekit.SimulateJobRequest) error {
	if !w.service.env.Dev {
		return w.refuse("cannot simulate a job: simulate_job works only in development mode")
	}
	if w.atJobLimit() {
		return nil
	}
	r, err := w.enterRoom(ctx, bridge.RoomID(q.GetRoom().GetName()))
	if err != nil {
		return w.refuse("cannot simulate a job: " + bridge.MessageOf(err))
	}
	j := w.newJob(r, jobOffer{Kind: w.entry.Kind})
	j.Type, j.Participant = livekit.JobType_JT_ROOM, q.GetParticipant()
	if j.Participant != nil {
		j.Type = livekit.JobType_JT_PUBLISHER
	}
	return w.requestAvailability(j)
}

func (w *worker) requestAvailability(j *job) error {
	w.jobs[j.Id], j.room.jobs[j.Id] = j, j
	j.cancel = w.conn.After(availabilityTime, func(ctx context.Context) error {
		w.decline(ctx, j)
		return nil
	})
	return w.send(&livekit.ServerMessage{Message: &livekit.ServerMessage_Availability{Availability: &livekit.AvailabilityRequest{Job: j.Job}}})
}

// decline passes an unassigned job to another worker.
func (w *worker) decline(ctx context.Context, j *job) {
	w.removeJob(ctx, j)
	if j.offer.Dispatch != "" {
		w.service.offer(ctx, j.offer)
	}
}

func (w *worker) removeJob(ctx context.Context, j *job) {
	j.cancel()
	delete(w.jobs, j.Id)
	delete(j.room.jobs, j.Id)
	if j.assigned {
		w.service.counts.Jobs.Add(-1)
	}
	w.releaseRoom(ctx, j.room)
}

func (w *worker) onAvailability(ctx context.Context, q *livekit.AvailabilityResponse) error {
	j := w.jobs[q.GetJobId()]
	q.ParticipantIdentity = cmp.Or(q.GetParticipantIdentity(), "agent-"+q.GetJobId()) // the default of LiveKit's frameworks
	switch {
	case j == nil || j.assigned:
		return nil
	case q.GetTerminate():
		w.endJob(ctx, j, livekit.JobStatus_JS_SUCCESS, "")
		return nil
	case !q.GetAvailable():
		w.decline(ctx, j)
		return nil
	case !api.IsValidIdentity(q.GetParticipantIdentity()):
		w.conn.Refused()
		w.endJob(ctx, j, livekit.JobStatus_JS_FAILED, "participant_identity is too long or reserved")
		return nil
	}
	token, err := w.key.Sign(ctx, w.jobGrants(j, q), jobTokenLife)
	if err != nil {
		return err
	}
	j.cancel()
	j.assigned, j.agent, j.State.ParticipantIdentity = true, api.ParticipantID(j.room.at.Room.ID, q.GetParticipantIdentity()), q.GetParticipantIdentity()
	w.service.counts.Jobs.Add(1)
	w.storeJob(ctx, j)
	w.conn.Log.Info("agent job assigned", "job", j.Id, "room", j.Room.GetName())
	return w.send(&livekit.ServerMessage{Message: &livekit.ServerMessage_Assignment{Assignment: &livekit.JobAssignment{Job: j.Job, Token: token}}})
}

func (w *worker) jobGrants(j *job, q *livekit.AvailabilityResponse) *auth.ClaimGrants {
	grant := &auth.VideoGrant{RoomJoin: true, Room: j.Room.GetName()}
	grant.UpdateFromPermission(w.permission)
	grant.Agent, grant.Recorder = true, false
	attributes := map[string]string{}
	maps.Copy(attributes, q.GetParticipantAttributes())
	attributes[attrAgentName] = w.entry.Kind.Name
	g := &auth.ClaimGrants{
		Identity: q.GetParticipantIdentity(), Name: q.GetParticipantName(), Metadata: q.GetParticipantMetadata(), Attributes: attributes, Video: grant,
	}
	g.SetParticipantKind(livekit.ParticipantInfo_AGENT)
	return g
}

func (w *worker) onUpdateJob(ctx context.Context, q *livekit.UpdateJobStatus) {
	j, failure := w.jobs[q.GetJobId()], api.Truncate(q.GetError()[:min(len(q.GetError()), maxJobError)], maxJobError)
	switch status := q.GetStatus(); {
	case j == nil || !j.assigned:
	case status == livekit.JobStatus_JS_SUCCESS || status == livekit.JobStatus_JS_FAILED:
		w.endJob(ctx, j, status, failure)
	case status != j.State.Status:
		j.State.Status, j.State.Error, j.State.UpdatedAt = status, failure, time.Now().UnixNano()
		w.storeJob(ctx, j)
	}
}

func (w *worker) endJob(ctx context.Context, j *job, status livekit.JobStatus, failure string) {
	now := time.Now().UnixNano()
	j.State.Status, j.State.Error, j.State.UpdatedAt, j.State.EndedAt = status, failure, now, now
	w.conn.Log.Info("agent job ended", "job", j.Id, "status", status.String(), "error", failure)
	w.storeJob(ctx, j)
	w.removeJob(ctx, j)
}

// terminate ends a job and notifies the worker.
func (w *worker) terminate(ctx context.Context, j *job, status livekit.JobStatus, failure string) error {
	w.endJob(ctx, j, status, failure)
	if !j.assigned {
		return nil
	}
	return w.send(&livekit.ServerMessage{Message: &livekit.ServerMessage_Termination{Termination: &livekit.JobTermination{JobId: j.Id}}})
}

// storeJob writes a job's state into its room, for ListDispatch. Ended jobs of participants are deleted, because
// their number has no bound; those of lost workers stay, to count the restarts.
func (w *worker) storeJob(ctx context.Context, j *job) {
	if j.offer.Dispatch == "" || j.room.ended {
		return
	}
	participantJobEnded := j.Participant != nil && j.State.EndedAt != 0 && j.State.Error != workerLost
	if !j.room.dispatches[j.DispatchId] || participantJobEnded {
		_ = deleteDoc(ctx, j.room.session, docJob+j.Id) // it may not exist
		return
	}
	stored := &livekit.Job{
		Id: j.Id, DispatchId: j.DispatchId, Type: j.Type, AgentName: j.AgentName, Deployment: j.Deployment, State: j.State,
		Namespace: j.offer.Kind.Namespace, //nolint:staticcheck // old workers have a namespace
		Room:      &livekit.Room{Sid: j.Room.GetSid(), Name: j.Room.GetName()},
	}
	if p := j.Participant; p != nil {
		stored.Participant = &livekit.ParticipantInfo{Sid: p.GetSid(), Identity: p.GetIdentity(), Name: p.GetName()}
	}
	if err := putProto(ctx, j.room.session, docJob+j.Id, stored, lifetimeOf(j.DispatchId)); err != nil {
		w.conn.Log.Warn("could not store the state of an agent job", "job", j.Id, "err", err)
	}
}
