package bridge

import (
	"slices"
	"strings"
)

// An Agent is a program that the server has dispatched to a room on request; see Grant.Dispatch.
type Agent struct {
	Name     string // may be empty
	Hidden   bool
	Captions bool // see Grant.Captions
}

// DescribeAgents returns a phrase about the room's agents, without a full stop. It is zero if there are none.
func (i Info) DescribeAgents() Notice {
	if len(i.Agents) == 0 {
		return Notice{}
	}
	phrase := NewNotice("notice.agents.listening")
	var names []string
	for _, a := range i.Agents {
		if a.Captions {
			phrase = NewNotice("notice.agents.captioning")
		}
		if a.Name != "" {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return phrase
	}
	return NewNotice("notice.agents.named", "agents", phrase, "names", strings.Join(names, ", "))
}

// maxAnnouncedAgents limits Info.Agents, because a dispatch can have one agent for each participant.
const maxAnnouncedAgents = 8

// Commands that concern the dispatched agents of one room or breakout group.
type (
	// RequestCaptions precedes the dispatch of the caption agent; see Session.StartCaptions. It requires Subscribing, and
	// after StopAgents also the right to send that command.
	RequestCaptions struct {
		Automatic bool // a reader has moved here, which does not undo StopAgents
	}
	// StopAgents kicks the dispatched agents and deletes their dispatches. It requires Kicking, except of a speaker in a room
	// with AttrUnowned.
	StopAgents struct{}
)

func (c RequestCaptions) apply(r *room, m *member) error {
	if err := m.checkPermission(Subscribing); err != nil || !r.current.CaptionsStopped.Value {
		return err
	}
	if c.Automatic || r.checkSharedRight(m, Kicking) != nil {
		return Errorf(Forbidden, "a moderator has stopped the captions, and only a moderator can start them again").WithReason("refusal.captionsStopped")
	}
	r.setCaptionsStopped(m, false)
	return nil
}

func (StopAgents) apply(r *room, m *member) error {
	if err := r.checkSharedRight(m, Kicking); err != nil {
		return err
	}
	for _, agent := range r.agents.members {
		r.kickMember(m, agent, Kicked{}, "")
		r.deleteDispatch(agent)
	}
	r.agents = agentTable{}
	r.setCaptionsStopped(m, true)
	return nil
}

// stopKickedAgent treats a moderator's kick of the caption agent as StopAgents. Its readers would dispatch it again.
func (r *room) stopKickedAgent(by, kicked *member) {
	if kicked.grant.Captions && !by.isService() {
		r.deleteDispatch(kicked)
		r.setCaptionsStopped(by, true)
	}
}

func (r *room) deleteDispatch(agent *member) {
	if d, ok := r.docs.byKey[agent.grant.Dispatch]; ok {
		r.setDoc(Doc{Key: d.Key, Version: d.Version + 1, Owner: d.Owner}, ParticipantID{})
	}
}

func (r *room) setCaptionsStopped(by *member, stopped bool) {
	r.current.CaptionsStopped = decide(r, stopped)
	r.applyMeetingDecisions(by.actorID())
}

// agentTable holds the dispatched agents of a room.
type agentTable struct {
	members   []*member
	announced []Agent // see Info.Agents; replaced on every change
}

// track adds a member that has joined or was claimed, if it is a dispatched agent. m may be nil.
func (t *agentTable) track(m *member) {
	if m != nil && m.isDispatched() && !slices.Contains(t.members, m) {
		t.members = append(t.members, m)
	}
}

func (m *member) isDispatched() bool { return m.grant.Dispatch != "" }

// announceAgents updates Info.Agents. It runs after every request, so a reconnecting agent is not announced again.
func (r *room) announceAgents() {
	r.agents.members = slices.DeleteFunc(r.agents.members, func(m *member) bool { return !r.members.has(m) })
	var present []Agent
	for _, m := range r.agents.members {
		a := Agent{Name: m.Name, Hidden: m.Kind.Hidden(), Captions: m.grant.Captions}
		isHere := !m.waiting && m.In.IsZero()
		if isHere && len(present) < maxAnnouncedAgents && !slices.Contains(present, a) {
			present = append(present, a)
		}
	}
	if !slices.Equal(present, r.agents.announced) {
		r.agents.announced = present
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// checkDispatch refuses an agent that was stopped on its way into the room.
func (r *room) checkDispatch(g Grant) error {
	_, exists := r.docs.byKey[g.Dispatch]
	dispatchDeleted := g.Dispatch != "" && !exists
	captionsStopped := g.Captions && r.current.CaptionsStopped.Value
	if dispatchDeleted || captionsStopped {
		return Errorf(Forbidden, "cannot join: a moderator has stopped the agent")
	}
	return nil
}
