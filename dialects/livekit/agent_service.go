package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
)

// dispatchService implements AgentDispatchService.
type dispatchService struct{ d *server }

// CreateDispatch implements livekit.AgentDispatchService. It creates the room if a join would.
func (s dispatchService) CreateDispatch(ctx context.Context, q *livekit.CreateAgentDispatchRequest) (out *livekit.AgentDispatch, err error) {
	if err := requireGrant(ctx, isAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	a := &livekit.RoomAgentDispatch{
		AgentName: q.GetAgentName(), Metadata: q.GetMetadata(), Attributes: q.GetAttributes(), RestartPolicy: q.GetRestartPolicy(), Deployment: q.GetDeployment(),
	}
	room, err := bridge.Normalize(q.GetRoom())
	if err == nil {
		err = s.d.checkDispatches(a)
	}
	if err == nil {
		err = s.ensureRoom(ctx, room)
	}
	if err != nil {
		return nil, twirpError(err)
	}
	err = s.d.asModerator(ctx, room, func(x *bridge.Session) (err error) {
		if !s.d.admitsTokens(x.At.Room) {
			return twirp.FailedPrecondition.Error("cannot dispatch an agent: a client without a credential has created this room; see dialects.livekit.open_rooms")
		}
		if all := readDispatches(x.At.Docs); len(all) >= s.d.cfg.Agents.MaxDispatches {
			if err := s.d.evictDispatch(ctx, x, all); err != nil {
				return err
			}
		}
		out, err = s.d.addDispatch(ctx, x, a)
		return err
	})
	return out, twirpError(err)
}

// evictDispatch deletes the oldest dispatch whose jobs have ended, or else the oldest without a job. The second kind
// may still be waiting for a publisher. A new dispatch stays, because a worker may be about to accept it.
func (d *server) evictDispatch(ctx context.Context, x *bridge.Session, all []*livekit.AgentDispatch) error {
	present := allParticipants(x.At)
	runs := func(j *livekit.Job) bool { // the state of a job whose worker has disconnected is not updated
		agent := participantID(x.At.Room.ID, j.GetState().GetParticipantIdentity())
		return j.GetState().GetEndedAt() == 0 &&
			(slices.ContainsFunc(present, func(p bridge.Participant) bool { return p.ID == agent }) || !d.pool.isGone(ctx, j.GetState().GetWorkerId()))
	}
	i := slices.IndexFunc(all, func(a *livekit.AgentDispatch) bool {
		return len(a.State.Jobs) > 0 && !slices.ContainsFunc(a.State.Jobs, runs)
	})
	if i < 0 {
		i = slices.IndexFunc(all, func(a *livekit.AgentDispatch) bool {
			return len(a.State.Jobs) == 0 && time.Since(time.Unix(0, a.State.CreatedAt)) > pendingDispatchTime
		})
	}
	if i < 0 {
		return d.errTooManyDispatches()
	}
	if err := removeDispatch(ctx, x, all[i]); bridge.CodeOf(err) != bridge.NotFound { // NotFound: deleted concurrently
		return err
	}
	return nil
}

// pendingDispatchTime is how long a dispatch without a job is exempt from eviction.
const pendingDispatchTime = 3 * availabilityTime

func (s dispatchService) ensureRoom(ctx context.Context, room bridge.RoomID) error {
	if _, err := s.d.env.Host.Lookup(ctx, room); bridge.CodeOf(err) != bridge.NotFound || !s.d.cfg.Create {
		return err
	}
	err := s.d.env.Host.Create(ctx, s.d.withAccessRules(roomSpec(room, nil)))
	if err == nil {
		return s.d.dispatchConfigured(ctx, room, nil)
	}
	if bridge.CodeOf(err) == bridge.Exists {
		return nil
	}
	return err
}

// DeleteDispatch implements livekit.AgentDispatchService.
func (s dispatchService) DeleteDispatch(ctx context.Context, q *livekit.DeleteAgentDispatchRequest) (out *livekit.AgentDispatch, err error) {
	if err := requireGrant(ctx, isAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	err = s.d.asModerator(ctx, bridge.RoomID(q.GetRoom()), func(x *bridge.Session) error {
		all := readDispatches(x.At.Docs)
		i := slices.IndexFunc(all, func(a *livekit.AgentDispatch) bool { return a.GetId() == q.GetDispatchId() })
		if i < 0 {
			return bridge.Errorf(bridge.NotFound, "dispatch ID not found")
		}
		out = all[i]
		for _, j := range out.GetState().GetJobs() {
			if state := j.GetState(); state.GetEndedAt() == 0 && s.d.pool.isGone(ctx, state.GetWorkerId()) {
				_ = x.Do(ctx, bridge.Kick{Target: participantID(x.At.Room.ID, state.GetParticipantIdentity())}) // the agent may have left
			}
		}
		return removeDispatch(ctx, x, out)
	})
	return out, twirpError(err)
}

// ListDispatch implements livekit.AgentDispatchService.
func (s dispatchService) ListDispatch(ctx context.Context, q *livekit.ListAgentDispatchRequest) (*livekit.ListAgentDispatchResponse, error) {
	if err := requireGrant(ctx, isAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	out := &livekit.ListAgentDispatchResponse{}
	return out, twirpError(s.d.asModerator(ctx, bridge.RoomID(q.GetRoom()), func(x *bridge.Session) error {
		out.AgentDispatches = slices.DeleteFunc(readDispatches(x.At.Docs), func(a *livekit.AgentDispatch) bool {
			return q.GetDispatchId() != "" && a.GetId() != q.GetDispatchId()
		})
		return nil
	}))
}
