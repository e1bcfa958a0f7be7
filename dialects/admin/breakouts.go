package admin

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
)

// Breakouts is the state of a room's breakout rooms.
type Breakouts struct {
	Groups []Group       `json:"groups"` // empty if none are open
	Ends   *time.Time    `json:"ends"`   // null if they stay open until they are closed
	Main   []Participant `json:"main"`   // the participants in the main room
	// Returning lists the participants that are still in a breakout room that has closed.
	Returning []Participant `json:"returning,omitempty"`
	// Unmoved lists the participants of a request that the server cannot move. Only its response has the field.
	Unmoved []Participant `json:"unmoved,omitempty"`
}

// Group is one breakout room.
type Group struct {
	ID           string        `json:"id"`
	Name         string        `json:"name"`
	Assigned     []string      `json:"assigned"` // participant IDs
	Participants []Participant `json:"participants"`
}

// OpenBreakouts is the request to open breakout rooms. It has either Groups or Count.
type OpenBreakouts struct {
	Groups     []GroupSpec `json:"groups,omitempty"`
	Distribute bool        `json:"distribute,omitempty"` // distribute the participants that Groups does not name
	Count      int         `json:"count,omitempty"`      // this many numbered groups; implies Distribute
	Duration   string      `json:"duration,omitempty"`   // such as 15m
}

// GroupSpec is a breakout room to open.
type GroupSpec struct {
	Name         string                 `json:"name,omitempty"` // default: "Room 1" and so on
	Participants []bridge.ParticipantID `json:"participants,omitempty"`
}

// Assignment is the request to move a participant to a breakout room or, without Group, to the main room.
type Assignment struct {
	Participant bridge.ParticipantID `json:"participant"`
	Group       string               `json:"group,omitempty"`
}

// BreakoutMessage is the request to send a notice to the main room and all breakout rooms.
type BreakoutMessage struct {
	Text string `json:"text"`
}

func (d *Dialect) mountBreakouts(mux *http.ServeMux) {
	mux.Handle("GET /api/v1/rooms/{room}/breakouts", d.guard(d.showBreakouts))
	mux.Handle("POST /api/v1/rooms/{room}/breakouts", d.guard(d.openBreakouts))
	mux.Handle("POST /api/v1/rooms/{room}/breakouts/assign", d.guard(d.assignBreakout))
	mux.Handle("POST /api/v1/rooms/{room}/breakouts/message", d.guard(d.messageBreakouts))
	mux.Handle("DELETE /api/v1/rooms/{room}/breakouts", d.guard(d.closeBreakouts))
}

// meetingOf returns the visible participants of a room and of its breakout rooms.
func meetingOf(at bridge.Snapshot) []bridge.Participant {
	return slices.Concat(at.Participants, at.Elsewhere)
}

// groupNames returns the names of the open breakout rooms by ID, or nil.
func groupNames(b *bridge.Breakouts) map[string]string {
	if !b.IsOpen() {
		return nil
	}
	names := map[string]string{}
	for _, g := range b.Groups {
		names[g.ID.String()] = g.Name
	}
	return names
}

func breakoutsOf(at bridge.Snapshot) Breakouts {
	out, b := Breakouts{Groups: []Group{}, Main: []Participant{}}, at.Room.Breakouts
	groups := map[bridge.GroupID]*Group{}
	if b.IsOpen() {
		out.Groups = make([]Group, len(b.Groups))
		for i, g := range b.Groups {
			out.Groups[i] = Group{ID: g.ID.String(), Name: g.Name, Assigned: []string{}, Participants: []Participant{}}
			groups[g.ID] = &out.Groups[i]
		}
		if !b.Ends.IsZero() {
			out.Ends = &b.Ends
		}
	}
	for _, p := range meetingOf(at) {
		if g := groups[b.GroupOf(p.ID)]; g != nil {
			g.Assigned = append(g.Assigned, p.ID.String())
		}
		list := &out.Returning
		if g := groups[p.In]; g != nil {
			list = &g.Participants
		} else if p.In.IsZero() {
			list = &out.Main
		}
		*list = append(*list, participantOf(p, false))
	}
	return out
}

// snapshot returns the current state of a room.
func (d *Dialect) snapshot(ctx context.Context, room bridge.RoomID) (at bridge.Snapshot, err error) {
	err = d.withSession(ctx, room, func(s *bridge.Session) error {
		at = s.At
		return nil
	})
	return at, err
}

func (d *Dialect) showBreakouts(w http.ResponseWriter, r *http.Request) error {
	room, err := roomIn(r)
	if err != nil {
		return err
	}
	at, err := d.snapshot(r.Context(), room)
	if err == nil {
		writeJSON(w, http.StatusOK, breakoutsOf(at))
	}
	return err
}

func (d *Dialect) openBreakouts(w http.ResponseWriter, r *http.Request) error {
	var in OpenBreakouts
	room, err := roomIn(r)
	if err = cmp.Or(err, readJSON(w, r, &in)); err != nil {
		return err
	}
	var c bridge.OpenBreakouts
	err = d.withSession(r.Context(), room, func(s *bridge.Session) (err error) {
		if c, err = in.command(meetingOf(s.At)); err != nil {
			return err
		}
		return s.Do(r.Context(), c)
	})
	if err != nil {
		return err
	}
	at, err := d.snapshot(r.Context(), room)
	if err != nil {
		return err
	}
	out := breakoutsOf(at)
	for _, p := range meetingOf(at) {
		planned := func(g bridge.GroupPlan) bool { return slices.Contains(g.Members, p.ID) }
		if at.Room.Breakouts.GroupOf(p.ID).IsZero() && slices.ContainsFunc(c.Groups, planned) {
			out.Unmoved = append(out.Unmoved, participantOf(p, false))
		}
	}
	writeJSON(w, http.StatusCreated, out)
	return nil
}

// command validates the request and returns its command, given the participants of the meeting.
func (q OpenBreakouts) command(all []bridge.Participant) (c bridge.OpenBreakouts, err error) {
	if q.Duration != "" {
		if c.Duration, err = time.ParseDuration(q.Duration); err != nil || c.Duration <= 0 {
			return c, bridge.Errorf(bridge.BadRequest, "duration must be a positive duration such as 15m")
		}
	}
	switch {
	case (q.Count == 0) == (len(q.Groups) == 0):
		return c, bridge.Errorf(bridge.BadRequest, "give either groups or a count of at least 1")
	case q.Count < 0 || q.Count > bridge.DefaultMax:
		return c, bridge.Errorf(bridge.BadRequest, "count must be between 1 and limits.breakout_rooms")
	case q.Count > 0:
		q.Groups, q.Distribute = make([]GroupSpec, q.Count), true
	}
	free := map[bridge.ParticipantID]bool{}
	for _, p := range all {
		free[p.ID] = true
	}
	for i, g := range q.Groups {
		if err := takeParticipants(free, g.Participants); err != nil {
			return c, err
		}
		c.Groups = append(c.Groups, bridge.GroupPlan{Group: bridge.Group{Name: cmp.Or(g.Name, "Room "+strconv.Itoa(i+1))}, Members: g.Participants})
	}
	if q.Distribute {
		distribute(c.Groups, slices.DeleteFunc(distributable(all), func(p bridge.Participant) bool { return !free[p.ID] }))
	}
	return c, nil
}

// takeParticipants marks participants as assigned.
func takeParticipants(free map[bridge.ParticipantID]bool, ids []bridge.ParticipantID) error {
	for _, id := range ids {
		switch isFree, known := free[id]; {
		case !known:
			return bridge.Errorf(bridge.NotFound, "the room has no participant %s", id)
		case !isFree:
			return bridge.Errorf(bridge.BadRequest, "participant %s is named more than once", id)
		}
		free[id] = false
	}
	return nil
}

// distributable returns the participants of an even distribution. Moderators stay in the main room, unless all
// participants are moderators, as in a room without a moderator password.
func distributable(all []bridge.Participant) []bridge.Participant {
	all = slices.DeleteFunc(slices.Clone(all), func(p bridge.Participant) bool { return p.Dependent || p.IsRemote() })
	if others := slices.DeleteFunc(slices.Clone(all), func(p bridge.Participant) bool { return p.Role == bridge.Moderator }); len(others) > 0 {
		return others
	}
	return all
}

// distribute adds each participant to the smallest group, in random order.
func distribute(groups []bridge.GroupPlan, all []bridge.Participant) {
	for _, i := range rand.Perm(len(all)) {
		smallest := &groups[0]
		for g := range groups {
			if len(groups[g].Members) < len(smallest.Members) {
				smallest = &groups[g]
			}
		}
		smallest.Members = append(smallest.Members, all[i].ID)
	}
}

func (d *Dialect) assignBreakout(w http.ResponseWriter, r *http.Request) error {
	var in Assignment
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	c := bridge.AssignGroup{Target: in.Participant}
	switch {
	case in.Participant.IsZero():
		return bridge.Errorf(bridge.BadRequest, "participant is missing")
	case in.Group != "" && c.Group.UnmarshalText([]byte(in.Group)) != nil:
		return bridge.Errorf(bridge.BadRequest, "group must be the id of a breakout room")
	}
	return d.command(w, r, c)
}

func (d *Dialect) messageBreakouts(w http.ResponseWriter, r *http.Request) error {
	var in BreakoutMessage
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	return d.command(w, r, bridge.MessageBreakouts{Text: in.Text})
}

func (d *Dialect) closeBreakouts(w http.ResponseWriter, r *http.Request) error {
	return d.command(w, r, bridge.CloseBreakouts{})
}

// transferTimeout is how long a forced move waits for the participant's session. It is shorter than the timeout of
// ctl.Client.
const transferTimeout = 8 * time.Second

// transfer moves a participant to another room, and responds when it has left. The participant needs no credential
// for that room, and is at most a speaker there.
func (d *Dialect) transfer(w http.ResponseWriter, r *http.Request, c bridge.Transfer) error {
	room, err := roomIn(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), transferTimeout)
	defer cancel()
	err = d.withSession(ctx, room, func(s *bridge.Session) error {
		for _, p := range slices.Concat(meetingOf(s.At), s.At.Hidden) {
			if p.ID != c.Target {
				continue
			}
			if c.Role = min(p.Role, bridge.Speaker); d.cfg.MovedID != nil {
				c.ID = d.cfg.MovedID(p, c.Room)
			}
			return s.Transfer(ctx, c)
		}
		return bridge.Errorf(bridge.NotFound, "the room has no participant %s", c.Target)
	})
	if bridge.CodeOf(err) == bridge.Banned { // the room's message addresses the participant
		return bridge.Errorf(bridge.Banned, "the participant is banned from room %q", c.Room)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
