package bridge

import "reflect"

// MeetingDecisions holds the decisions that apply to a whole meeting. Every field is a Decision. A new field is
// stored, replicated, merged and reset without further code. The JSON form is the stored form.
type MeetingDecisions struct {
	Microphones Decision[*MicrophoneRule] `json:"microphones,omitzero"`
	ChatShared  Decision[bool]            `json:"chat_shared,omitzero"`
	Poll        Decision[*Poll]           `json:"poll,omitzero"`
	Timer       Decision[*Timer]          `json:"timer,omitzero"`
	Address     Decision[AddressRule]     `json:"address,omitzero"`

	CaptionsStopped Decision[bool] `json:"captions_stopped,omitzero"`

	Results Decision[*PollResults] `json:"results,omitzero"`

	ScreensLimited Decision[bool] `json:"screens_limited,omitzero"`

	// These name the dialect in which a visitor has set a restriction that can lapse. DisabledIn is for Microphones.
	LockedIn         Decision[string] `json:"locked_in,omitzero"`
	DisabledIn       Decision[string] `json:"disabled_in,omitzero"`
	WaitingRoomIn    Decision[string] `json:"waiting_room_in,omitzero"`
	NoChatIn         Decision[string] `json:"no_chat_in,omitzero"`
	ScreensLimitedIn Decision[string] `json:"screens_limited_in,omitzero"`
}

// A Decision is a value with the time at which it was set. The value is never modified in place.
type Decision[T comparable] struct {
	Value T     `json:"value"`
	At    Stamp `json:"at"`
}

// decide returns a new decision of a room.
func decide[T comparable](r *room, value T) Decision[T] { return Decision[T]{value, r.stamp()} }

// merge returns the later decision on each subject.
func (d MeetingDecisions) merge(other MeetingDecisions) MeetingDecisions {
	for f, v := range reflect.ValueOf(&d).Elem().Fields() {
		if o := reflect.ValueOf(other).FieldByIndex(f.Index); o.FieldByName("At").Int() > v.FieldByName("At").Int() {
			v.Set(o)
		}
	}
	return d
}

// applyMeetingDecisions notifies and updates the members after a change of r.current.
func (r *room) applyMeetingDecisions(by ParticipantID) {
	r.changes.mark()
	r.broadcast(RoomChanged{Room: r.info(), By: by})
	r.announceActivities()
	r.revealChat(func(*member) bool { return r.current.ChatShared.Value })
	for _, m := range r.members.order {
		r.applyScreenLimit(m)
		if m.pubs > 0 {
			r.applyMutes(m, by)
		}
	}
}
