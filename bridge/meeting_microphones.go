package bridge

import "slices"

// MicrophoneRule names the participants who can speak while microphones are disabled. It is shared and must not be
// modified. Its methods accept nil, which means that microphones are enabled. The JSON form is the stored form.
type MicrophoneRule struct {
	Allowed []ParticipantID `json:"allow_list"`
	By      ParticipantID   `json:"issued_by"` // zero for a hidden participant
}

// Disables reports whether the rule mutes a participant. It spares proven moderators, whose clients may be unable to lift it.
func (r *MicrophoneRule) Disables(p Participant) bool { return r != nil && !p.Proven && !r.names(p.ID) }

func (r *MicrophoneRule) names(id ParticipantID) bool {
	return r.By == id || slices.Contains(r.Allowed, id)
}

// Equal reports whether two rules are the same.
func (r *MicrophoneRule) Equal(other *MicrophoneRule) bool {
	if r == nil || other == nil {
		return r == other
	}
	return r.By == other.By && slices.Equal(r.Allowed, other.Allowed)
}

// Commands that change Info.Microphones in the sender's room, which may be a breakout group. They require MutingOthers.
type (
	// DisableMicrophones force-mutes the audio of all present and future participants for which MicrophoneRule.Disables holds.
	DisableMicrophones struct{ Allowed []ParticipantID }
	// EnableMicrophones lifts that rule. The tracks are then Muted, unless their owners are force-muted themselves.
	EnableMicrophones struct{}
)

func (c DisableMicrophones) apply(r *room, m *member) error {
	if most := max(r.spec.Max, DefaultMax); len(c.Allowed) > most {
		return Errorf(BadRequest, "at most %d participants can be allowed to speak", most)
	}
	return r.setMicrophones(m, &MicrophoneRule{Allowed: slices.Clone(c.Allowed), By: m.actorID()})
}

func (EnableMicrophones) apply(r *room, m *member) error { return r.setMicrophones(m, nil) }

func (r *room) setMicrophones(m *member, rule *MicrophoneRule) error {
	if err := m.checkPermission(MutingOthers); err != nil {
		return err
	}
	r.current.Microphones = decide(r, rule)
	r.noteRestriction(&r.current.DisabledIn, m, rule != nil)
	r.applyMeetingDecisions(m.actorID())
	return nil
}

func (r *room) disablesMicrophone(m *member) bool {
	return r.current.Microphones.Value.Disables(m.Participant) && !m.isService()
}

// carryMicrophone lets a person who may speak also do so on a new connection.
func (r *room) carryMicrophone(m *member, past []earlier) {
	rule := r.current.Microphones.Value
	wasAllowed := func(o earlier) bool { return o.passesPrivilegesTo(&m.attendance) && rule.names(o.Visitor.ID) }
	if rule == nil || rule.names(m.ID) || m.Kind.Hidden() {
		return
	}
	if !slices.ContainsFunc(past, wasAllowed) {
		return
	}
	isReplaced := func(id ParticipantID) bool {
		return slices.ContainsFunc(past, func(o earlier) bool { return o.absent && o.Visitor.ID == id && wasAllowed(o) })
	}
	allowed := append(slices.DeleteFunc(slices.Clone(rule.Allowed), isReplaced), m.ID)
	r.current.Microphones.Value = &MicrophoneRule{Allowed: allowed, By: rule.By}
	r.current.Microphones.At++ // a new stamp would override a moderator's later decision in another copy
	r.decided.Latest.advance(r.current.Microphones.At)
	r.applyMeetingDecisions(ParticipantID{})
}
