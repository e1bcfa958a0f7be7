package asn

import (
	"context"
	"errors"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// setRunningRoles applies the promotions and demotions of a changed meeting to the attendees who are in it, also in
// breakout rooms. The organizer stays a moderator.
func (srv *server) setRunningRoles(ctx context.Context, m persist.Meeting, before []persist.Attendee) error {
	changed := changedRoles(m, before)
	if len(changed) == 0 {
		return nil
	}
	ctx, cancel := detachedContext(ctx) // the change is stored, so the client cannot repeat it
	defer cancel()
	// Only its grant identifies an attendee who was invited by mail address.
	return ignoreNotRunning(bridge.AsService(ctx, srv.env.Host, m.Room.Spec.ID, bridge.AccessService, func(s *bridge.Session) (err error) {
		grants := map[bridge.ParticipantID]bridge.GrantID{}
		for _, p := range s.At.Present {
			grants[p.ID] = p.Grant.ID
		}
		for _, p := range slices.Concat(s.At.Participants, s.At.Elsewhere, s.At.Knocking) {
			who := persist.AccountOf(p.User)
			if p.User == "" || p.Kind == bridge.Phone || who == m.Creator {
				continue
			}
			i := slices.IndexFunc(changed, func(a persist.Attendee) bool { return a.Account == who || a.InvitationTo(m).ID == grants[p.ID] })
			if i >= 0 && (p.Role == bridge.Moderator) != (changed[i].Role == bridge.Moderator) {
				err = errors.Join(err, ignoreNotRunning(s.Do(ctx, bridge.SetRole{Target: p.ID, Role: max(changed[i].Role, bridge.Speaker)})))
			}
		}
		return err
	}))
}

// changedRoles returns the attendees who have gained or lost the moderator role.
func changedRoles(m persist.Meeting, before []persist.Attendee) []persist.Attendee {
	moderated := map[bridge.GrantID]bool{}
	for _, a := range before {
		moderated[a.InvitationTo(m).ID] = a.Role == bridge.Moderator
	}
	return slices.DeleteFunc(slices.Clone(m.Attendees), func(a persist.Attendee) bool {
		return moderated[a.InvitationTo(m).ID] == (a.Role == bridge.Moderator)
	})
}

// ignoreNotRunning returns nil if err means that the room or the participant is gone, and err otherwise.
func ignoreNotRunning(err error) error {
	if code := bridge.CodeOf(err); code == bridge.NotFound || code == bridge.Closed {
		return nil
	}
	return err
}
