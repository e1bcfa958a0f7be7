package bridge

import (
	"net/netip"
	"slices"
	"time"
)

// forcedMutes marks, by Source and Track, the tracks that a moderator has force-muted.
type forcedMutes [2][2]bool

// covers reports whether a track is force-muted. A muted microphone also mutes screen audio, which
// could carry the same voice.
func (f forcedMutes) covers(src Source, t Track) bool {
	return f[src][t] || t == Audio && f[Camera][Audio]
}

func (f *forcedMutes) add(other forcedMutes) {
	for src := range f {
		for t := range f[src] {
			f[src][t] = f[src][t] || other[src][t]
		}
	}
}

// Visitor identifies a participant who is not in the room, so that it is recognized when it rejoins.
type Visitor struct {
	ID      ParticipantID `json:"id,omitzero"`
	User    UserID        `json:"user,omitempty"`
	From    netip.Prefix  `json:"from,omitzero"` // as in Ban
	Name    string        `json:"name,omitempty"`
	Dialect string        `json:"dialect,omitempty"`
}

func visitorOf(p Participant) Visitor {
	key, _ := guestKey(p.Remote)
	return Visitor{ID: p.ID, User: p.User, From: key.from, Name: p.Name, Dialect: p.Dialect}
}

func (v Visitor) sameAccount(o Visitor) bool { return v.ID == o.ID || v.User != "" && v.User == o.User }

// sharesAddress reports whether a guest connects from the visitor's address.
func (v Visitor) sharesAddress(guest Visitor) bool {
	return guest.User == "" && v.From.IsValid() && v.From == guest.From
}

func (v Visitor) sameNamedGuest(guest Visitor) bool {
	return v.sharesAddress(guest) && v.Name != "" && v.Name == guest.Name
}

// absentMute is the forced mutes of a participant who has left.
type absentMute struct {
	Visitor
	tracks forcedMutes
}

// rememberMutes stores the forced mutes of a leaving member. Above MaxBans, the oldest are evicted.
func (r *room) rememberMutes(m *member) {
	if m.forceMuted == (forcedMutes{}) {
		return
	}
	r.absentMutes = append(r.absentMutes, absentMute{visitorOf(m.Participant), m.forceMuted})
	r.absentMutes = r.absentMutes[max(0, len(r.absentMutes)-MaxBans):]
	r.markDirty()
}

// takeMutes removes the entries that match and returns their tracks.
func (r *room) takeMutes(match func(Visitor) bool) (taken forcedMutes) {
	r.absentMutes = slices.DeleteFunc(r.absentMutes, func(a absentMute) bool {
		if !match(a.Visitor) {
			return false
		}
		taken.add(a.tracks)
		r.markDirty()
		return true
	})
	return taken
}

// takeMutesOf returns the forced mutes that a participant had on the room's previous node.
func (r *room) takeMutesOf(id ParticipantID) forcedMutes {
	return r.takeMutes(func(v Visitor) bool { return v.ID == id })
}

// restoreMutes force-mutes a joining member who was muted before (DECISIONS.md 5).
func (r *room) restoreMutes(m *member, a admission) {
	if a.trusted || m.Kind.Hidden() && m.User == "" {
		return
	}
	if !r.emptySince.IsZero() && time.Since(r.emptySince) > r.spec.EmptyTimeout {
		r.takeMutes(func(Visitor) bool { return true }) // this is a new meeting
	}
	joiner := visitorOf(m.Participant)
	same := func(v Visitor) bool { return v.sameAccount(joiner) || v.sameNamedGuest(joiner) }
	m.forceMuted = r.takeMutes(same)
	for _, o := range r.order {
		if o.forceMuted != (forcedMutes{}) && same(visitorOf(o.Participant)) {
			m.forceMuted.add(o.forceMuted)
		}
	}
	if m.forceMuted == (forcedMutes{}) && !a.isVerified() {
		m.forceMuted = r.takeMutesByAddress(joiner)
	}
	if m.forceMuted != (forcedMutes{}) {
		r.markDirty()
	}
}

// takeMutesByAddress passes one absent participant's mutes to a guest from the same address. A
// user's entry stays for the account.
func (r *room) takeMutesByAddress(guest Visitor) forcedMutes {
	i := slices.IndexFunc(r.absentMutes, func(a absentMute) bool { return a.sharesAddress(guest) })
	if i < 0 {
		return forcedMutes{}
	}
	tracks := r.absentMutes[i].tracks
	if r.absentMutes[i].From = (netip.Prefix{}); r.absentMutes[i].User == "" {
		r.absentMutes = slices.Delete(r.absentMutes, i, i+1)
	}
	return tracks
}

// liftAbsentMutes lifts the forced mute of one track for the absent participants that match.
func (r *room) liftAbsentMutes(src Source, t Track, match func(Visitor) bool) {
	for i, a := range r.absentMutes {
		if match(a.Visitor) {
			r.absentMutes[i].tracks[src][t] = false
			r.markDirty()
		}
	}
	r.absentMutes = slices.DeleteFunc(r.absentMutes, func(a absentMute) bool { return a.tracks == forcedMutes{} })
}

// listMutes returns the forced mutes of members and of absent participants.
func (r *room) listMutes() (all []ForcedMute) {
	add := func(v Visitor, mutes forcedMutes) {
		for src, tracks := range mutes {
			if tracks != [2]bool{} {
				all = append(all, ForcedMute{ID: v.ID, Source: Source(src), Audio: tracks[Audio], Video: tracks[Video], Of: v})
			}
		}
	}
	for _, a := range r.absentMutes {
		add(a.Visitor, a.tracks)
	}
	for _, m := range r.order {
		if m.forceMuted != (forcedMutes{}) {
			add(visitorOf(m.Participant), m.forceMuted)
		}
	}
	return all
}

// loadMutes is the reverse of listMutes for a room without members.
func (r *room) loadMutes(all []ForcedMute) {
	for _, s := range all {
		if s.Source > Screen {
			continue
		}
		if n := len(r.absentMutes); n == 0 || r.absentMutes[n-1].ID != s.ID {
			s.Of.ID = s.ID // nodes of the previous release send only the ID
			r.absentMutes = append(r.absentMutes, absentMute{Visitor: s.Of})
		}
		r.absentMutes[len(r.absentMutes)-1].tracks[s.Source] = [2]bool{Audio: s.Audio, Video: s.Video}
	}
}
