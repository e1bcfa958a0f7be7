package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

const nsBreakout = "breakout"

// longestBreakout is the maximum duration of breakout rooms, in seconds.
const longestBreakout = 365 * 24 * 60 * 60

// breakoutActions maps the actions of the breakout namespace to their handlers (PROTOCOL.md 11.5).
var breakoutActions = map[string]handler{
	"start": decoded((*membership).startBreakouts),
	"stop":  decoded((*membership).stopBreakouts),

	"broadcast": decoded((*membership).messageBreakouts), // an extension
}

type startBreakouts struct {
	Rooms []struct {
		Name        string                 `json:"name"`
		Assignments []bridge.ParticipantID `json:"assignments"`
	} `json:"rooms"`
	Duration uint64 `json:"duration"` // in seconds; 0: no limit
}

func (c startBreakouts) complete() bool { return len(c.Rooms) > 0 && c.Duration <= longestBreakout }

type messageBreakouts struct {
	Text string `json:"text"`
}

func (c messageBreakouts) complete() bool { return c.Text != "" }

// Payloads of the breakout namespace. A nil group is the main room.
type (
	groupDoc struct {
		ID   bridge.GroupID `json:"id"`
		Name string         `json:"name"`
	}
	breakoutStarted struct {
		Rooms      []groupDoc      `json:"rooms"`
		Expires    *stamp          `json:"expires"`
		Assignment *bridge.GroupID `json:"assignment"`
	}
	// breakoutState is the breakout part of join_success.
	breakoutState struct {
		Current      *bridge.GroupID `json:"current"`
		Expires      *stamp          `json:"expires"`
		Rooms        []groupDoc      `json:"rooms"`
		Participants []elsewhereDoc  `json:"participants"`
	}
	breakoutLeft struct {
		Group *bridge.GroupID      `json:"breakout_room"`
		ID    bridge.ParticipantID `json:"id"`
	}
	elsewhereDoc struct {
		breakoutLeft
		DisplayName string  `json:"display_name"`
		Role        string  `json:"role"`
		AvatarURL   *string `json:"avatar_url,omitempty"`
		Kind        string  `json:"participation_kind"`
		JoinedAt    stamp   `json:"joined_at"`
		LeftAt      *stamp  `json:"left_at"` // always null
	}
)

func groupOrNil(id bridge.GroupID) *bridge.GroupID {
	if id.IsZero() {
		return nil
	}
	return &id
}

func groupDocs(b *bridge.Breakouts) (all []groupDoc) {
	for _, g := range b.Groups {
		all = append(all, groupDoc{g.ID, g.Name})
	}
	return all
}

func elsewhereDocOf(p bridge.Participant) elsewhereDoc { return newMember(p).elsewhereDoc(p.In) }

func (m *member) elsewhereDoc(in bridge.GroupID) elsewhereDoc {
	c := m.control()
	return elsewhereDoc{
		breakoutLeft: breakoutLeft{groupOrNil(in), m.info().ID},
		DisplayName:  c.DisplayName, Role: c.Role, AvatarURL: c.AvatarURL, Kind: c.Kind, JoinedAt: c.JoinedAt,
	}
}

// breakoutView is a client's view of the other rooms of its meeting.
type breakoutView struct {
	shown bool // the client has bridge.ShowsBreakouts; no other receives events of this namespace
	// arrivals holds the announcements of participants that have entered another room, but have not left the client's
	// room yet. The two events come from different rooms, in any order.
	arrivals map[bridge.ParticipantID]elsewhereDoc
	listed   *bridge.Roster[bridge.ParticipantID, elsewhereLabel] // as last sent to the client
}

// elsewhereLabel is the part of an elsewhereDoc that can change within one room.
type elsewhereLabel struct{ name, role string }

func (d elsewhereDoc) label() elsewhereLabel { return elsewhereLabel{d.DisplayName, d.Role} }

func (v *breakoutView) delayArrival(p bridge.Participant) {
	if v.arrivals == nil {
		v.arrivals = map[bridge.ParticipantID]elsewhereDoc{}
	}
	v.arrivals[p.ID] = elsewhereDocOf(p)
}

func (ms *membership) startBreakouts(ctx context.Context, q startBreakouts) error {
	c := bridge.OpenBreakouts{Duration: time.Duration(q.Duration) * time.Second}
	for _, r := range q.Rooms {
		c.Groups = append(c.Groups, bridge.GroupPlan{Group: bridge.Group{Name: bridge.Truncate(r.Name, bridge.MaxName)}, Members: r.Assignments})
	}
	return ms.reportBreakoutFailure("notice.k3k.groupsNotOpened", ms.session.Do(ctx, c))
}

func (ms *membership) stopBreakouts(ctx context.Context, _ noFields) error {
	err := ms.session.Do(ctx, bridge.CloseBreakouts{})
	if bridge.CodeOf(err) == bridge.NotFound {
		return refuse("inactive")
	}
	return ms.reportBreakoutFailure("notice.k3k.groupsNotClosed", err)
}

func (ms *membership) messageBreakouts(ctx context.Context, q messageBreakouts) error {
	err := ms.session.Do(ctx, bridge.MessageBreakouts{Text: q.Text})
	if bridge.CodeOf(err) == bridge.NotFound {
		return refuse("inactive")
	}
	return ms.reportBreakoutFailure("notice.k3k.groupsNotNotified", err)
}

// reportBreakoutFailure sends a chat line for a failure that the protocol has no code for.
func (ms *membership) reportBreakoutFailure(kind bridge.NoticeKind, err error) error {
	if err == nil || bridge.CodeOf(err) == bridge.Forbidden {
		return err
	}
	ms.handler.countRefusal(nsBreakout, err)
	return ms.sendNotice(bridge.NewNotice(kind, "reason", err))
}

// addBreakoutState completes join_success. It lists each participant once, because the web client stores one entry per ID.
func (ms *membership) addBreakoutState(j *joinSuccess, at bridge.Snapshot) {
	b, current := at.Room.Breakouts, at.Group.ID
	if !ms.breakout.shown {
		b, current, at.Elsewhere = nil, bridge.GroupID{}, nil
	}
	if !ms.handler.wantsRoomInfo && b.GroupOf(at.Self.ID).IsZero() {
		current = ms.handler.shownGroup() // a client that has requested a group would show an empty room otherwise
	}
	if !b.IsOpen() && current.IsZero() {
		return
	}
	j.Breakout = &breakoutState{Current: groupOrNil(current), Rooms: []groupDoc{}, Participants: []elsewhereDoc{}}
	if b.IsOpen() {
		j.Breakout.Expires, j.Breakout.Rooms = stampOrNil(b.Ends), groupDocs(b)
	}
	for _, p := range at.Elsewhere {
		switch {
		case p.In == current:
		case ms.members.Get(p.ID) != nil: // it is changing rooms, and the snapshots of both have it
			ms.breakout.delayArrival(p)
		default:
			d := elsewhereDocOf(p)
			ms.breakout.listed.Put(d.ID, d.label())
			j.Breakout.Participants = append(j.Breakout.Participants, d)
		}
	}
	j.Participants = slices.DeleteFunc(j.Participants, func(p person) bool { return p.Control.LeftAt != nil && ms.breakout.listed.Get(p.ID) != nil })
}

// sendBreakoutChange notifies the client that the breakout rooms have changed since was. The protocol has no message
// for a new assignment, so started is repeated; the web client then reconnects to that room and shows its name.
func (ms *membership) sendBreakoutChange(was *bridge.Breakouts) error {
	is, me := ms.room.Breakouts, ms.me.info().ID
	switch {
	case !ms.breakout.shown, is.SameRound(was) && is.GroupOf(me) == was.GroupOf(me):
		return nil
	case is.IsOpen():
		return ms.handler.sendStarted(is, is.GroupOf(me))
	case !was.IsOpen():
		return nil
	case is != nil && is.Expired:
		return ms.handler.send(nsBreakout, "expired", nil)
	}
	return ms.handler.send(nsBreakout, "stopped", nil)
}

func (h *connHandler) sendStarted(b *bridge.Breakouts, assignment bridge.GroupID) error {
	h.switchBy = time.Now().Add(bridge.SelfMoveTimeout)
	return h.send(nsBreakout, "started", breakoutStarted{groupDocs(b), stampOrNil(b.Ends), groupOrNil(assignment)})
}

// onElsewhere reports a participant that enters or leaves another room. The web client stores one entry per ID, so
// nothing is sent about a participant that it sees in its own room.
func (ms *membership) onElsewhere(_ context.Context, e bridge.Elsewhere) error {
	v, here := &ms.breakout, ms.members.Get(e.P.ID) != nil
	v.listed.Delete(e.P.ID)
	switch {
	case !v.shown, e.P.In == ms.handler.shownGroup(): // after a move by the server, the client would show that room as its own
		return nil
	case here && e.Gone:
		delete(v.arrivals, e.P.ID)
		return nil
	case here:
		v.delayArrival(e.P)
		return nil
	case e.Gone:
		return ms.handler.send(nsBreakout, "left", breakoutLeft{groupOrNil(e.P.In), e.P.ID})
	}
	return ms.sendElsewhere(elsewhereDocOf(e.P))
}

// onChangedElsewhere repeats joined for a new name or role, which updates the client's entry. The protocol has no hands of
// other rooms.
func (ms *membership) onChangedElsewhere(ctx context.Context, e bridge.ChangedElsewhere) error {
	if ms.breakout.listed.Value(e.P.ID) == elsewhereDocOf(e.P).label() {
		return nil
	}
	return ms.onElsewhere(ctx, bridge.Elsewhere{P: e.P})
}

func (ms *membership) sendElsewhere(d elsewhereDoc) error {
	ms.breakout.listed.Put(d.ID, d.label())
	return ms.handler.send(nsBreakout, "joined", d)
}

// sendDelayedArrival announces the new room of a participant that has just left the client's room, if it is known.
func (ms *membership) sendDelayedArrival(id bridge.ParticipantID) error {
	d, known := ms.breakout.arrivals[id]
	if !known {
		return nil
	}
	delete(ms.breakout.arrivals, id)
	return ms.sendElsewhere(d)
}

// membersElsewhere returns the participants in the meeting's other rooms. It asks the main room, because the client may not list them.
func (ms *membership) membersElsewhere(ctx context.Context) (all []*member, err error) {
	if ms.room.Breakouts == nil {
		return nil, nil
	}
	at, err := bridge.ReadRoom(ctx, ms.handler.server.env.Host, ms.session.MainRoom(), Name)
	for _, p := range slices.Concat(at.Participants, at.Elsewhere) {
		if ms.member(p.ID) == nil {
			all = append(all, newMember(p))
		}
	}
	return all, err
}

// memberOfMeeting returns a participant in any room of the meeting, or nil.
func (ms *membership) memberOfMeeting(ctx context.Context, id bridge.ParticipantID) (*member, error) {
	if m := ms.member(id); m != nil {
		return m, nil
	}
	all, err := ms.membersElsewhere(ctx)
	if i := slices.IndexFunc(all, func(m *member) bool { return m.info().ID == id }); i >= 0 {
		return all[i], nil
	}
	return nil, err
}
