package bridge

import "context"

// JoinProbe holds the fields of a JoinRequest that ProbeJoin has replaced. On its way to the room, the request describes
// a hidden member that replaces no other and keeps no room open.
type JoinProbe struct {
	ID        ParticipantID
	Kind      Kind
	Dependent bool
}

// errProbePassed ends a probe that the room would admit. It is recognized by its message, because it may cross nodes.
var errProbePassed = Errorf(Exists, "the join would succeed")

// ProbeJoin returns the error with which h would refuse a new member, without adding one. It ignores Again, and does not
// check whether the room could be created from Create. A request for a Service without an ID stands for no client: it checks
// credentials, regardless of the node's load.
func ProbeJoin(ctx context.Context, h Host, req JoinRequest) error {
	probe := req
	probe.Probe = &JoinProbe{ID: req.ID, Kind: req.Kind, Dependent: req.Dependent}
	probe.ID, probe.Kind, probe.Dependent = NewParticipantID(), Service, true
	probe.Create, probe.Again = nil, false
	_, err := h.Join(ctx, probe)
	wouldCreate := CodeOf(err) == NotFound && req.Create != nil
	if wouldCreate || isProbePassed(err) {
		return nil
	}
	return err
}

// unwrapProbe returns the request that a probe stands for, and any other request unchanged.
func (req JoinRequest) unwrapProbe() JoinRequest {
	if p := req.Probe; p != nil {
		req.ID, req.Kind, req.Dependent = p.ID, p.Kind, p.Dependent
	}
	return req
}

func (req JoinRequest) checksCredentialsOnly() bool {
	return req.Probe != nil && req.Probe.Kind == Service && req.Probe.ID.IsZero()
}

func isProbePassed(err error) bool { return MessageOf(err) == MessageOf(errProbePassed) }
