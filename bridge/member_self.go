package bridge

import (
	"maps"
	"strings"
	"time"
)

// AttrGroups is the attribute that lists a participant's chat groups, one per line. Only the dialect sets it, at
// the join; SetAttrs refuses it.
const AttrGroups = "groups"

// mergeAttrs returns a copy of old with the changes applied; an empty value removes an attribute.
func mergeAttrs(old, changes map[string]string) (map[string]string, error) {
	if _, ok := changes[AttrGroups]; ok {
		return nil, Errorf(Forbidden, "participants cannot change their own groups")
	}
	attrs := maps.Clone(old)
	if attrs == nil {
		attrs = map[string]string{}
	}
	for k, v := range changes {
		attrs[k] = v
		if v == "" {
			delete(attrs, k)
		}
	}
	return attrs, checkParticipantAttrs(attrs)
}

func (c SetAttrs) apply(r *room, m *member) error {
	attrs, err := mergeAttrs(m.Attrs, c.Attrs)
	if err != nil {
		return err
	}
	if !maps.Equal(attrs, m.Attrs) {
		m.Attrs = attrs
		r.announceChange(m, AttrsChanged, m.actorID())
		r.updateRemoteRecording()
		r.updateSubjects()
		r.updateStream()
	}
	return nil
}

// inGroup reports whether a member belongs to a chat group.
func (m *member) inGroup(group string) bool {
	for name := range strings.SplitSeq(m.Attrs[AttrGroups], "\n") {
		if name == group && group != "" {
			return true
		}
	}
	return false
}

func (c RaiseHand) apply(r *room, m *member) error {
	if c.Up {
		if err := m.checkPermission(RaisingHand); err != nil {
			return err
		}
		if r.spec.NoHands {
			return Errorf(NotSupported, "raising hands is switched off").WithReason("refusal.handsDisabled")
		}
	}
	if c.Up == m.Hand.IsZero() {
		r.setHand(m, c.Up, m.actorID())
	}
	return nil
}

// setHand raises or lowers a hand and announces the change.
func (r *room) setHand(m *member, up bool, by ParticipantID) {
	var raised time.Time
	if up {
		raised = time.Now()
	}
	m.storeHand(raised)
	if m.Shows.Has(KeepsHand) {
		r.changes.markSoon()
	}
	r.announceChange(m, HandChanged, by)
}

func (c ReportTalking) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	on := c.On && r.audible(m)
	if m.Talking != on && !m.Kind.Hidden() {
		r.setTalking(m, on)
	}
	return nil
}

func (r *room) setTalking(m *member, on bool) {
	m.Talking = on
	if on {
		r.speaker = m.ID
	}
	r.broadcast(Talking{ID: m.ID, On: on})
}

// audible reports whether others can hear a member speak.
func (r *room) audible(m *member) bool {
	for _, p := range r.pubOrder {
		if p.owner == m && p.Source == Camera && p.Audio == Live {
			return true
		}
	}
	return false
}

func (c ReportQuality) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if c.Score < 0 || c.Score > 5 {
		return Errorf(BadRequest, "the connection quality must be between 0 and 5")
	}
	if m.score != c.Score && !m.Kind.Hidden() {
		m.score, m.Quality = c.Score, uint8(c.Score)
		r.broadcast(Quality{ID: m.ID, Score: c.Score})
	}
	return nil
}
