package bridge

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"
)

// A Stamp orders decisions: it is the Unix time in nanoseconds, raised above all stamps that the room knows. Zero means
// no decision, or one that is stored without a stamp.
type Stamp int64

func stampOf(t time.Time) Stamp { return Stamp(t.UnixNano()) }

// covers reports whether a decision was made at or after t.
func (s Stamp) covers(t time.Time) bool { return s != 0 && !t.IsZero() && t.UnixNano() <= int64(s) }

// advance raises s to other, and reports whether s has changed.
func (s *Stamp) advance(other Stamp) bool {
	was := *s
	*s = max(was, other)
	return *s != was
}

// Decisions records when moderators last changed the rules of a room. When two copies of a room merge, the later decision
// on each subject applies. The JSON form is the stored form. The map and the slices are never modified in place.
type Decisions struct {
	Latest   Stamp            `json:"latest,omitempty"` // includes the stamps of bans and attendances
	Closed   Stamp            `json:"closed,omitempty"` // the rooms of this name that were created until then are over
	Ended    Stamp            `json:"ended,omitempty"`  // the meetings that started until then are over
	Locked   Stamp            `json:"locked,omitempty"`
	Unlocked Stamp            `json:"unlocked,omitempty"` // by a moderator, and not because the room was empty
	Unbanned Stamp            `json:"unbanned,omitempty"`
	Secrets  Stamp            `json:"secrets,omitempty"`
	Settings map[string]Stamp `json:"settings,omitempty"` // by key
	Removals []Removal        `json:"removals,omitempty"` // the latest MaxBans, oldest first
	Defined  Stamp            `json:"defined,omitempty"`  // the settings of the definition
	Cleared  Stamp            `json:"cleared,omitempty"`  // no copy restores the chat from before then
	Lifted   []BanID          `json:"lifted,omitempty"`   // the latest MaxBans
	// Replaced is when this copy last ended a meeting for any reason. It is not merged, because another copy may continue.
	Replaced Stamp `json:"replaced,omitempty"`
	// ChatSpares qualifies Settings.NoChat; see Info.ChatSparesModerators.
	ChatSpares Decision[bool] `json:"chat_spares,omitzero"`

	GroupsCleared []GroupClearing `json:"groups_cleared,omitempty"` // one for each group, latest first

	Recording RecordingDecisions `json:"recording,omitzero"`
}

// A Removal ends a membership in all copies of a room.
type Removal struct {
	ID        ParticipantID `json:"id"`
	At        Stamp         `json:"at"`
	Banned    bool          `json:"banned,omitempty"`
	Ended     bool          `json:"-"`               // the meeting is over; only in State.Refused
	Local     bool          `json:"local,omitempty"` // see Kicked.Local
	Ban       BanID         `json:"ban,omitempty"`   // with Banned
	Debriefed bool          `json:"debriefed,omitempty"`
}

// Notice returns the last event of the removed member, and the error with which its session ends.
func (k Removal) Notice() (Event, error) {
	if k.Ended {
		return Ended{Reason: ByEnd}, errRoomOver()
	}
	return Kicked{Banned: k.Banned, Local: k.Local, Debriefed: k.Debriefed}, Errorf(Closed, "you have been removed from the room")
}

// stamp returns the stamp of a new decision.
func (r *room) stamp() Stamp {
	latest := slices.MaxFunc([]time.Time{time.Now(), r.created, r.members.lastJoin}, time.Time.Compare)
	r.decided.Latest = max(r.decided.Latest+1, Stamp(latest.UnixNano()))
	r.changes.mark()
	return r.decided.Latest
}

// joinFloor returns the stamp that a new member's join time must exceed.
func (d Decisions) joinFloor() Stamp {
	last := max(d.Closed, d.Ended, d.Locked, d.Recording.Stopped, d.Recording.FilesStopped, d.Recording.StreamsStopped)
	if n := len(d.Removals); n > 0 {
		last.advance(d.Removals[n-1].At)
	}
	return last
}

// after returns t, or the first time that s does not cover.
func (s Stamp) after(t time.Time) time.Time {
	if s.covers(t) {
		return time.Unix(0, int64(s)+1)
	}
	return t
}

// notBefore returns t, or the time of s if that is later.
func (s Stamp) notBefore(t time.Time) time.Time {
	if stampOf(t) < s {
		return time.Unix(0, int64(s))
	}
	return t
}

// addRemovals adds removals to the list, and reports whether it has changed.
func (d *Decisions) addRemovals(more ...Removal) bool {
	was, all := d.Removals, slices.Concat(d.Removals, more)
	slices.SortStableFunc(all, func(a, b Removal) int { return cmp.Compare(a.At, b.At) })
	all = slices.CompactFunc(all, func(a, b Removal) bool { return a.ID == b.ID && a.At == b.At })
	d.Removals = all[max(0, len(all)-MaxBans):]
	return !slices.Equal(was, d.Removals)
}

func (d *Decisions) setSetting(key string, at Stamp) {
	next := map[string]Stamp{}
	maps.Copy(next, d.Settings)
	next[key], d.Settings = at, next
}

// stampSettings records a decision for each setting that differs from was.
func (r *room) stampSettings(was Settings) {
	for f, v := range reflect.ValueOf(r.spec.Settings).Fields() {
		if !v.Equal(reflect.ValueOf(was).FieldByIndex(f.Index)) {
			r.decided.setSetting(settingKey(f), r.stamp())
		}
	}
}

// PersonalDecisions records when the parts of an Attendance were last decided. The JSON form is the stored form.
type PersonalDecisions struct {
	Consent     Stamp `json:"consent,omitempty"`
	Role        Stamp `json:"role,omitempty"` // includes the permissions
	Admitted    Stamp `json:"admitted,omitempty"`
	SentBack    Stamp `json:"sent_back,omitempty"` // to the waiting room
	Dropped     Stamp `json:"dropped,omitempty"`   // see dropPrivileges
	Microphone  Stamp `json:"microphone,omitempty"`
	Camera      Stamp `json:"camera,omitempty"`
	ScreenAudio Stamp `json:"screen_audio,omitempty"`
	ScreenVideo Stamp `json:"screen_video,omitempty"`
	Name        Stamp `json:"name,omitempty"`
	Left        Stamp `json:"left,omitempty"` // the admissions until then have ended; see stampDeparture
}

// mute returns the stamp of a track's forced mute.
func (d *PersonalDecisions) mute(src Source, t Track) *Stamp {
	return [...][2]*Stamp{
		Camera: {Audio: &d.Microphone, Video: &d.Camera},
		Screen: {Audio: &d.ScreenAudio, Video: &d.ScreenVideo},
	}[src][t]
}

// advanceMutes advances the stamps of the forced mutes, and returns the tracks for which other has a later one.
func (d *PersonalDecisions) advanceMutes(other *PersonalDecisions) (later uint8) {
	for _, src := range [...]Source{Camera, Screen} {
		for _, t := range tracks() {
			if d.mute(src, t).advance(*other.mute(src, t)) {
				later |= muteBit(src, t)
			}
		}
	}
	return later
}

func (a *Attendance) hasDecisions() bool { return a.Decided != PersonalDecisions{} }
