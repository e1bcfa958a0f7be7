package bridge

// OpenAddress is the command that sets Info.OpenAddress for this meeting. If the waiting room is off, opening the address
// admits the waiting participants. It requires Managing.
type OpenAddress struct {
	On      bool
	Defines bool // see Describe
}

// AddressRule is a moderator's override of Spec.OpenAddress. Its values are stored.
type AddressRule uint8

const (
	addressAsDefined AddressRule = iota
	addressAdmits
	addressWaits
)

func (r *room) isAddressOpen() bool {
	rule := r.current.Address.Value
	return rule == addressAdmits || rule == addressAsDefined && r.spec.OpenAddress
}

func (c OpenAddress) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	wasOpen := r.isAddressOpen()
	r.setAddress(c, m.actorID())
	if c.On && !wasOpen {
		r.applyWaitingRoom()
	}
	return nil
}

func (r *room) setAddress(c OpenAddress, by ParticipantID) {
	if c.Defines {
		r.spec.OpenAddress = c.On
		r.decided.Defined = r.stamp()
	}
	rule := addressWaits
	switch {
	case c.On == r.spec.OpenAddress:
		rule = addressAsDefined
	case c.On:
		rule = addressAdmits
	}
	r.current.Address = decide(r, rule)
	r.applyMeetingDecisions(by)
}
