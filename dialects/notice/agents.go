package notice

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// agentGrace delays the notice that the agents have left. A hidden one is briefly missing after a failover.
const agentGrace = 5 * time.Second

// agentState is a Feed's view of the room's dispatched agents.
type agentState struct {
	agentLabel      bridge.Notice // describes those that are present; may be zero
	shownAgentLabel bridge.Notice
}

func (f *Feed) loadAgents(room bridge.Info) {
	if f.setAgents(room); !f.agentLabel.IsZero() {
		f.shownAgentLabel = bridge.Notice{} // the client may have lost the notice with its connection
	}
	if !f.agentLabel.Equal(f.shownAgentLabel) {
		f.after(0, f.updateAgents)
	}
}

func (f *Feed) setAgents(room bridge.Info) {
	// A LiveKit application presents its own visible assistant, whose dialogue is the chat.
	selfEvident := f.self.Dialect == "livekit" && !f.self.IsRemote() && !room.IsGuarded() && f.shownAgentLabel.IsZero() &&
		!slices.ContainsFunc(room.Agents, func(a bridge.Agent) bool { return a.Hidden || a.Captions })
	if f.agentLabel = room.DescribeAgents(); selfEvident {
		f.agentLabel = bridge.Notice{}
	}
}

func (f *Feed) observeAgents(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.RoomChanged:
		was := f.agentLabel
		if f.setAgents(e.Room); !f.agentLabel.IsZero() || e.Room.CaptionsStopped {
			return f.updateAgents(ctx)
		}
		if !was.IsZero() {
			f.after(agentGrace, f.updateAgents)
		}
	case bridge.SessionMoved:
		f.setAgents(e.At.Room)
		return f.updateAgents(ctx)
	}
	return nil
}

func (f *Feed) updateAgents(ctx context.Context) error {
	if f.agentLabel.Equal(f.shownAgentLabel) || f.waiting || f.self.Kind.Hidden() {
		return nil
	}
	f.shownAgentLabel = f.agentLabel
	n := Notice{Topic: Agents, Lasting: true, Label: f.agentLabel}
	switch {
	case f.agentLabel.IsZero():
		n.Value = bridge.NewNotice("notice.agents.gone")
	case f.self.Can.Has(bridge.Kicking):
		n.Value = bridge.NewNotice("notice.agents.forModerator", "agents", f.agentLabel)
	default:
		n.Value = bridge.NewNotice("notice.agents.forParticipant", "agents", f.agentLabel)
	}
	return f.show(ctx, n)
}
