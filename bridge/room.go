package bridge

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"
)

// room is one running room. Its loop goroutine owns every field but requests, quit and
// idle.
type room struct {
	id    RoomID
	spec  Spec // settings as they are now; Secrets and Attrs are never changed in place
	log   *slog.Logger
	count *counters

	requests chan request  // bounded: who posts too much waits
	quit     chan struct{} // closed when the room is over and nobody finds it any more
	idle     atomic.Bool   // nobody is in it, or waits

	version   uint64 // of what was told
	door      uint64 // counts changes of secrets
	members   map[ParticipantID]*member
	order     []*member // the same, oldest first
	pubs      map[PublicationID]*publication
	pubOrder  []*publication
	docs      map[string]Doc
	docBytes  int
	chat      []Said // kept messages, oldest first
	said      uint64 // messages to everybody, ever
	chatBytes int
	recent    []Said     // see AppendRecent
	gone      []Departed // changed only by what makes another one of it
	banned    map[banKey]struct{}
	bans      int                 // people who were banned; each may be known by several keys
	sent      map[banKey]struct{} // who was put into the waiting room, and waits there whenever it comes
	inside    int                 // members that count: neither hidden nor waiting
	waiting   int                 // members that wait

	made      Maker // never changes
	created   time.Time
	joined    time.Time // the first join ever
	youngest  time.Time // the last one
	locked    bool
	recorder  *member // who records; may have been removed by the time it is asked
	recording bool
	speaker   ParticipantID

	clock clock
	over  bool   // ended by a command or a timer
	why   Reason // of the end
	slow  []*member

	past       *archive              // where the chat is kept for the next process; nil: nowhere
	rest       func(context.Context) // what who gave the command has to do after it; nil: nothing
	dirty      bool                  // the estate has changed
	handedOver bool                  // goes on elsewhere: nobody is told of the end

	reopened    bool          // taken over from another node
	absentMutes []absentMute  // oldest first
	emptySince  time.Time     // when the last participant left; zero: the room is not empty
	rejoining   []Visitor     // disconnected by the server while the room was locked
	checkpoints *checkpointer // nil: the room has no checkpoints
	unsaved     bool          // the checkpoint has changed
}

// member is a seat in a room.
type member struct {
	Participant
	out      *Outbox
	maxRole  Role        // what the gate granted at most; NoRole: no limit
	extra    Permissions // what the gate granted above any role
	waiting  bool        // in the waiting room
	admitted bool        // may Enter
	silenced forcedMutes
	lastSaid MessageID
	since    time.Time // when its client took the seat
	expected bool      // its node is on the way with it
	pubs     int
	of       ParticipantID // whose hidden seat it is; zero: nobody's
	score    int           // of the connection; -1: not known
	kick     Kicked        // what it was told when it was thrown out

	congestion congestion
}

// publication is a stream and who receives it.
type publication struct {
	Publication
	owner    *member
	watchers map[*member]string // the layer that each wants; empty: none, or not said
	wanted   string             // the highest of them, as told to the owner
}

// request is one thing for the loop to do: a member's command, or code of this
// package.
type request struct {
	from *member
	cmd  Command
	call func(*room) error
	done chan answer // capacity 1: answering never blocks
}

// answer is how a request was served. What is slow is left to the goroutine that
// waits for it.
type answer struct {
	err  error
	rest func(context.Context) // may be nil
}

// end makes the loop stop after the current request.
func (r *room) end(why Reason) {
	if !r.over {
		r.over, r.why = true, why
	}
}

// do posts a request and waits until it was served. A room that is over answers
// Closed.
func (r *room) do(ctx context.Context, l request) error {
	if err := ctx.Err(); err != nil {
		return interrupted(err)
	}
	l.done = make(chan answer, 1)
	select {
	case r.requests <- l:
	case <-r.quit:
		return errRoomOver()
	case <-ctx.Done():
		return interrupted(ctx.Err())
	}
	select {
	case a := <-l.done:
		return a.finish(ctx)
	case <-r.quit:
		select {
		case a := <-l.done: // it was served last
			return a.finish(ctx)
		default:
			return errRoomOver()
		}
	case <-ctx.Done():
		return interrupted(ctx.Err())
	}
}

// ask runs f in the loop of a room and returns what it says. Who gives up before it
// has run gets nothing: it may run yet.
func ask[T any](ctx context.Context, r *room, f func(*room) (T, error)) (T, error) {
	var said, nothing T
	err := r.do(ctx, request{call: func(r *room) (err error) {
		said, err = f(r)
		return err
	}})
	if err != nil {
		return nothing, err
	}
	return said, nil
}

// finish does the rest, even if ctx has ended: the room has done its part.
func (a answer) finish(ctx context.Context) error {
	if a.rest != nil {
		a.rest(context.WithoutCancel(ctx))
	}
	return a.err
}

func errRoomOver() error { return Errorf(Closed, "the room has ended") }

// interrupted is the answer to one who did not wait for an answer.
func interrupted(cause error) error {
	return &Error{Code: Unavailable, Msg: "the room did not answer in time", Err: cause}
}

// tell pushes an event to everybody who is in: not to those who wait.
func (r *room) tell(e Event) { r.tellSome(e, nil) }

// tellOthers pushes an event to everybody who is in, but for one.
func (r *room) tellOthers(not *member, e Event) {
	r.tellSome(e, func(m *member) bool { return m != not })
}

// tellSome pushes an event to those who are in and match; nil: to all of them.
func (r *room) tellSome(e Event, match func(*member) bool) {
	r.version++
	key := e.key()
	// A node gets the event for all its seats or for none, whenever its link breaks.
	remote := map[*NodeQueue][]uint32{}
	for _, m := range r.order {
		switch t := m.out.trunk; {
		case m.waiting || match != nil && !match(m):
		case t != nil && !m.out.Over():
			remote[t] = append(remote[t], m.out.seat)
		case !m.out.push(e, key, r.version):
			r.slow = append(r.slow, m)
		}
	}
	for t, seats := range remote {
		t.push(seats, e, key, r.version)
	}
}

// tellOne pushes an event to one member, waiting or not.
func (r *room) tellOne(m *member, e Event) {
	r.version++
	if !m.out.push(e, e.key(), r.version) {
		r.slow = append(r.slow, m)
	}
}

// changed tells what is different about a participant to those who know it.
func (r *room) changed(m *member, what ChangeMask, by ParticipantID) {
	e := Changed{P: m.Participant, Changes: what, By: by}
	switch {
	case m.waiting:
		r.tellOne(m, e)
		if !m.admitted {
			r.knocked(m, false)
		}
	case m.Kind.Hidden():
		r.tellOne(m, e)
	default:
		r.tell(e)
	}
}

// by is how a member is named as the cause of something: hidden ones are not.
func (m *member) by() ParticipantID {
	if m.Kind.Hidden() {
		return ParticipantID{}
	}
	return m.ID
}

// byTo is the same towards one member: who waits knows nobody.
func (m *member) byTo(t *member) ParticipantID {
	if t.waiting {
		return ParticipantID{}
	}
	return m.by()
}

// find returns somebody who is in.
func (r *room) find(id ParticipantID) (*member, error) {
	m := r.members[id]
	if m == nil || m.waiting {
		return nil, Errorf(NotFound, "there is no such participant")
	}
	return m, nil
}

// findAll returns everybody named, or for no names all who match.
func (r *room) findAll(ids []ParticipantID, match func(*member) bool) ([]*member, error) {
	if len(ids) == 0 {
		var all []*member
		for _, m := range r.order {
			if !m.waiting && !m.Kind.Hidden() && match(m) {
				all = append(all, m)
			}
		}
		return all, nil
	}
	all := make([]*member, 0, len(ids))
	for _, id := range ids {
		m, err := r.find(id)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	return all, nil
}

// may answers Forbidden to one who waits or lacks a permission.
func (m *member) may(want Permissions) error {
	if m.waiting {
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet")
	}
	if !m.Can.Has(want) {
		return Errorf(Forbidden, "you are not allowed to do that")
	}
	return nil
}

// clock is what a room waits for. A zero time is not waited for.
type clock struct {
	ends   time.Time // the end of the room, if it has one
	warn   time.Time // when to say that the end is near
	empty  time.Time // the end of an empty room
	away   map[*member]time.Time
	rejoin time.Time // the end of the wait for room.rejoining
	armed  time.Time // what the loop's timer is set to
}

// markDirty notes that the estate has changed. Nodes are told when the request is done.
func (r *room) markDirty() { r.dirty, r.unsaved = true, true }

// info is the room as it may be known from outside.
func (r *room) info() Info {
	i := r.spec.Info()
	i.ID, i.Locked, i.Members, i.Ends = r.id, r.locked, r.inside, r.clock.ends
	i.Recording, i.Created, i.Speaker = r.recording, r.created, r.speaker
	return i
}

// isHiddenClient reports whether a member is a hidden client, as opposed to a service of this
// server or a visible participant's second membership. A service has a role limit and no user.
func (m *member) isHiddenClient() bool {
	return m.Kind.Hidden() && m.of.IsZero() && (m.maxRole == NoRole || m.User != "")
}

// seesHidden reports whether a member is a moderating service of this server. No client sees
// hidden participants, whatever its role.
func (m *member) seesHidden() bool {
	return m.Kind.Hidden() && m.of.IsZero() && !m.isHiddenClient() && m.Can.Has(Kicking)
}

// snapshot is the room as m may see it.
func (r *room) snapshot(m *member) Snapshot {
	s := Snapshot{Version: r.version, Room: r.info(), Self: m.Participant, Waiting: m.waiting}
	if m.waiting {
		s.Room.Speaker = ParticipantID{}
		return s
	}
	for _, o := range r.order {
		switch {
		case o.isHiddenClient() && m.seesHidden():
			s.Hidden = append(s.Hidden, o.Participant)
		case o == m || o.Kind.Hidden():
		case !o.waiting:
			s.Participants = append(s.Participants, o.Participant)
		case !o.admitted && m.Can.Has(Admitting):
			s.Knocking = append(s.Knocking, o.Participant)
		}
	}
	for _, p := range r.pubOrder {
		if p.owner != m {
			s.Publications = append(s.Publications, p.Publication)
		}
	}
	s.Chat, s.Gone = slices.Clone(r.chat), slices.Clip(r.gone)
	for _, key := range slices.Sorted(maps.Keys(r.docs)) {
		s.Docs = append(s.Docs, r.docs[key])
	}
	return s
}

// knocked tells those who may admit that somebody waits, or waits no more.
func (r *room) knocked(m *member, gone bool) {
	r.tellSome(Knocked{P: m.Participant, Gone: gone}, func(o *member) bool { return o.Can.Has(Admitting) })
}

// record notes who records, nil for nobody, and tells so.
func (r *room) record(recorder, by *member) {
	r.recorder, r.recording = recorder, recorder != nil
	r.tell(Recording{On: r.recording, By: by.by()})
}

func errNoSeat() error { return Errorf(NotFound, "the participant is no longer in the room") }
