package bridge

// Amend is a command that changes another participant's name, attributes, hand and permissions. It applies all of
// them or none. It requires Managing. A name that a participant gives to a guest or a caller lasts for the meeting.
type Amend struct {
	Target      ParticipantID
	Name        string            // empty: unchanged
	Attrs       map[string]string // as in SetAttrs
	Hand        *bool             // nil: unchanged
	Add, Remove Permissions       // as in Permit
}

// Preview returns p as the command would leave it, apart from its hand. It fails if the name or
// the attributes are invalid.
func (c Amend) Preview(p Participant) (Participant, error) {
	if err := checkName(c.Name); err != nil {
		return p, err
	}
	attrs, err := mergeAttrs(p.Attrs, c.Attrs)
	if err != nil {
		return p, err
	}
	if c.Name != "" {
		p.Name = SingleLine(c.Name)
	}
	p.Attrs, p.Can = attrs, p.Can&^c.Remove|c.Add
	if p.ScreenWithheld { // a service makes no presenter
		p.Can &^= PublishScreen
	}
	return p, nil
}

func (c Amend) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.members.find(c.Target)
	if err != nil {
		return err
	}
	before := t.Participant
	after, err := c.Preview(before)
	if err != nil {
		return err
	}
	raises := c.Hand != nil && *c.Hand
	if raises && (r.spec.NoHands || !after.Can.Has(RaisingHand)) {
		return Errorf(Forbidden, "this participant may not raise a hand")
	}
	// The attributes change first: a dialect may narrow the permissions by an attribute, and no
	// event may show the new permissions without it.
	t.Name, t.Attrs = after.Name, after.Attrs
	if err := (Permit{Target: c.Target, Add: c.Add, Remove: c.Remove}).apply(r, m); err != nil {
		t.Name, t.Attrs = before.Name, before.Attrs
		return err
	}
	if what := ParticipantChanges(before, after) & (NameChanged | AttrsChanged); what != 0 {
		r.announceChange(t, what, m.actorID())
	}
	if t.Name != before.Name {
		r.storeGivenName(m, t)
	}
	if c.Hand != nil && raises == t.Hand.IsZero() {
		r.setHand(t, raises, m.actorID())
	}
	return nil
}
