package timeline

import (
	"context"
	"net/netip"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	// kickGrace is how long a meeting must outlast its starter's kick. Some clients end a meeting by kicking everyone.
	kickGrace   = 10 * time.Second
	roomTimeout = 5 * time.Second
)

// guestKey recognizes a guest who has a new ID after a reload, as the room's attendance does.
type guestKey struct {
	name   string
	remote netip.Addr
}

// applyObjection deletes the earlier chat and captions of a participant that objects.
func (f *Follower) applyObjection(p bridge.Participant) {
	if p.Consent != bridge.ConsentNo {
		return
	}
	remove := []recording.NoteFilter{{Participant: p.ID, User: p.User}}
	for id, key := range f.authors {
		if key == (guestKey{p.Name, p.Remote}) && f.people[id] == nil {
			remove = append(remove, recording.NoteFilter{Participant: id})
			delete(f.authors, id)
		}
	}
	f.out.queue(change{remove: remove})
}

// readGroupObjections applies the objections from breakout rooms, which no event reports while the participant stays there.
func (f *Follower) readGroupObjections(ctx context.Context) {
	if f.room.Breakouts == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	at, _ := f.out.service.cfg.ReadRoom(ctx, f.out.rec.Room) // the room may have ended
	for _, p := range at.Elsewhere {
		f.applyObjection(p)
	}
}

// trackStarter revokes the link of a starter that was kicked, banned or revoked, because it would open the rest of the
// meeting. It must be called before an event, which may be nil, is applied.
func (f *Follower) trackStarter(event bridge.Event) {
	if !f.kicked.IsZero() && time.Since(f.kicked) > kickGrace && f.hasAttendees() {
		f.kicked = time.Time{}
		f.out.revoke.Store(true)
	}
	switch e := event.(type) {
	case bridge.Left:
		if e.Reason == bridge.ByModerator && f.isStarter(e.P) {
			f.kicked = time.Now()
		}
	case bridge.Elsewhere:
		if e.Kicked && f.isStarter(e.P) {
			f.kicked = time.Now()
		}
	case bridge.Joined:
		if f.isStarter(e.P) && e.P.Can.Has(bridge.Managing) {
			f.kicked = time.Time{}
		}
	}
}

func (f *Follower) isStarter(p bridge.Participant) bool {
	r := &f.out.rec
	return !r.Starter.IsZero() && (p.ID == r.Starter || r.By != "" && p.User == r.By)
}

func (f *Follower) hasAttendees() bool {
	for _, p := range f.people {
		if !p.Dependent {
			return true
		}
	}
	return false
}
