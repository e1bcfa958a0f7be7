package bridge

import (
	"cmp"
	"context"
	"slices"
)

// JoinProbe holds the fields of a JoinRequest that ProbeJoin has replaced. An owner of 0.6.0 ignores it and performs
// the join, so the request itself describes a hidden member that replaces no other and keeps no room open.
type JoinProbe struct {
	ID        ParticipantID
	Kind      Kind
	Dependent bool
}

// errProbePassed ends a probe that the room would admit. It is recognized by its message, because it may cross nodes.
var errProbePassed = Errorf(Exists, "the join would succeed")

// ProbeJoin returns the error with which h would refuse a new member, without adding one. It ignores Again, and does not
// check whether the room could be created from Create.
func ProbeJoin(ctx context.Context, h Host, req JoinRequest) error {
	probe := req
	probe.Probe = &JoinProbe{ID: req.ID, Kind: req.Kind, Dependent: req.Dependent}
	probe.ID, probe.Kind, probe.Dependent = NewParticipantID(), Service, true
	probe.Create, probe.Again = nil, false
	s, err := h.Join(ctx, probe)
	switch {
	case err == nil: // an owner of 0.6.0
		return cmp.Or(checkCapacity(s.At, req), s.Leave(ctx, ByWish))
	case MessageOf(err) == MessageOf(errHiddenWaits) && !req.Kind.Hidden(): // the same
		return nil
	case MessageOf(err) == MessageOf(errProbePassed), CodeOf(err) == NotFound && req.Create != nil:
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

// checkCapacity applies the room's maximum in place of an owner of 0.6.0.
func checkCapacity(at Snapshot, req JoinRequest) error {
	var others memberTable
	for _, p := range slices.Concat(at.Participants, at.Elsewhere) {
		if p.ID != req.ID {
			others.order = append(others.order, &member{Participant: p})
			others.inside++
		}
	}
	if m := newMember(req, admission{}, nil); m.isInside() && others.fullFor(m, at.Room.Max) {
		return (&Spec{Settings: Settings{Max: at.Room.Max}}).errFull()
	}
	return nil
}
