package bridge

import (
	"context"
	"maps"
	"slices"
	"time"
)

// Rooms returns the ids of all rooms, in no order.
func (l *Local) Rooms() []RoomID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.rooms))
}

// Reopen opens a room that another node had. Its people are brought by ClaimSeats: their
// places are kept for them for a while. Exists: there is one of that id.
func (l *Local) Reopen(s State) error {
	spec := s.Settings.Spec
	if spec.Ends.Before(time.Now()) {
		spec.Ends = time.Time{} // the estate knows the end
	}
	spec, err := prepareSpec(spec, Spec{})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[spec.ID] != nil {
		return Errorf(Exists, "the room already exists")
	}
	_, err = l.open(spec, func(r *room) {
		r.inherit(s)
		if r.checkpoints != nil {
			r.checkpoints.stored = true // by the previous node, possibly
		}
	})
	return err
}

// HandOver ends a room that goes on elsewhere and returns it. Nobody is told
// anything: whoever asks for it sees to the seats. NotFound: there is no such room.
func (l *Local) HandOver(ctx context.Context, id RoomID) (State, error) {
	r, err := l.find(id)
	if err != nil {
		return State{}, err
	}
	// Who gave up now would lose the room.
	s, err := askIn(context.WithoutCancel(ctx), l, id, func(r *room) (State, error) {
		s := r.state()
		r.handedOver = true
		r.end(ByMove)
		return s, nil
	})
	if err == nil {
		<-r.quit // until nobody finds it any more
	}
	return s, err
}

// AbandonNodeQueue says that nobody reads a trunk any more: its seats are kept for the grace
// time without their clients. Seats that were taken through another trunk since stay
// as they are. NotFound: there is no such room.
func (l *Local) AbandonNodeQueue(ctx context.Context, id RoomID, t *NodeQueue, grace time.Duration) error {
	t.Lose(Errorf(Closed, "the node queue was abandoned"))
	return l.call(ctx, id, func(r *room) error {
		for _, m := range slices.Clone(r.order) {
			if m.out.trunk == t {
				r.setAway(m, true, grace)
			}
		}
		for _, m := range slices.Clone(r.order) { // some have come back already, by another node
			if !m.cutOff() {
				r.dropStaleSeat(m)
			}
		}
		return nil
	})
}

// ClaimMembers gives a node the seats of its clients, through a trunk, and the room as it is
// at that moment: all that the trunk carries then is newer. For each claim there is
// a Link, nil for one whose participant is on another node now. NotFound: there is
// no such room.
func (l *Local) ClaimMembers(ctx context.Context, id RoomID, t *NodeQueue, claims []Claim) (State, []Link, error) {
	outs := make([]*Outbox, len(claims))
	for i, c := range claims {
		outs[i] = t.Branch(c.Seat)
	}
	return l.ClaimLocalMembers(ctx, id, claims, outs, nil, nil)
}

// ClaimLocalMembers is ClaimSeats for seats whose outboxes, one for each claim, are not of a trunk:
// those of clients of this process. If was is not nil, the room takes in what another
// room of the same id kept, or what another node knows of the room that was: messages
// and documents; without claims also places for its people, whose nodes are on the way.
// Before the seats are told anything, before, if it is not nil, is
// called with the room as it is, so that it can tell them what is different from what
// they know. It must not wait, nor call the Local.
func (l *Local) ClaimLocalMembers(
	ctx context.Context, id RoomID, claims []Claim, outs []*Outbox, was *State, before func(State, []Link),
) (State, []Link, error) {
	type grant struct {
		state State
		links []Link
	}
	g, err := askIn(ctx, l, id, func(r *room) (grant, error) {
		links := make([]Link, len(claims))
		taken := make([]*member, len(claims))
		for i, c := range claims {
			if m, ok := r.claim(c, discardOutbox()); ok { // what comes of the claims themselves is in the state
				taken[i], links[i] = m, seat{r, m}
			}
		}
		for i, m := range taken {
			if m != nil {
				r.rewatch(m, claims[i].Subscriptions)
			}
		}
		if was != nil {
			if len(claims) == 0 {
				r.expect(*was)
			}
			r.mergeChatAndDocs(*was) // after their authors, whose names clients look up
			r.sortStreams(was.Publications)
		}
		s := r.state()
		if before != nil {
			before(s, links)
		}
		for i, m := range taken {
			if m != nil && r.members[m.ID] == m && m.since.Equal(claims[i].Since) {
				m.out = outs[i]
				r.remind(m)
			}
		}
		return grant{s, links}, nil
	})
	return g.state, g.links, err
}

// OwnersAndPermissions returns the owner of each publication (zero if unknown) and the
// permissions of each participant (none if waiting or absent). Relays between nodes
// authorize with it. NotFound: there is no such room.
func (l *Local) OwnersAndPermissions(
	ctx context.Context, id RoomID, pubs []PublicationID, people []ParticipantID,
) (owners []ParticipantID, can []Permissions, err error) {
	err = l.call(ctx, id, func(r *room) error {
		owners, can = make([]ParticipantID, len(pubs)), make([]Permissions, len(people))
		for i, id := range pubs {
			if p := r.pubs[id]; p != nil {
				owners[i] = p.Owner
			}
		}
		for i, id := range people {
			if m := r.members[id]; m != nil && !m.waiting {
				can[i] = m.Can
			}
		}
		return nil
	})
	return owners, can, err
}
