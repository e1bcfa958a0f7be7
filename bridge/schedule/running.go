package schedule

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

// A roomUpdate names the stored values that a running room must get. It omits the unchanged ones, because a moderator
// may have changed them in the meeting. The JSON form is the stored form.
type roomUpdate struct {
	Secrets bool `json:"secrets,omitempty"`
	Title   bool `json:"title,omitempty"`
	Waiting bool `json:"waiting,omitempty"`
	// Roles holds the attendees whose role has changed, by invitation. An account may be zero.
	Roles map[bridge.GrantID]persist.AccountID `json:"roles,omitempty"`
}

func (s *Service) planUpdate(ctx context.Context, a Actor, before, m persist.Meeting) roomUpdate {
	was, now := before.Room.Spec, m.Room.Spec
	u := roomUpdate{
		Secrets: a.SetsSecrets || !maps.Equal(was.Secrets, now.Secrets),
		Title:   was.Title != now.Title,
		Waiting: !a.WaitingRoomAtStart && (was.WaitingRoom != now.WaitingRoom || was.OpenAddress != now.OpenAddress),
		Roles:   map[bridge.GrantID]persist.AccountID{},
	}
	for _, who := range changedRoles(before, m, a.SetsRoleOf) {
		account, _ := mailed.AccountOf(ctx, s.env.Store.Accounts(), who) // the grant also identifies the attendee
		if !(Person{account, who.Mail}).Owns(m) {
			u.Roles[who.InvitationTo(m).ID] = account
		}
	}
	return u
}

// updateRunningRoom applies a stored change to the running room, together with the earlier ones that have failed.
func (s *Service) updateRunningRoom(ctx context.Context, a Actor, was, m persist.Meeting) error {
	u, ticket := s.planUpdate(ctx, a, was, m), bridge.Secret("pending room update "+m.Room.Spec.ID)
	found, loadErr := s.loadPending(ctx, ticket, &u) // adds to u, because the stored form omits false values
	err := errors.Join(s.updateRunningSettings(ctx, u, m.Room.Spec), s.updateRunningRoles(ctx, u, m))
	if found || err != nil {
		err = s.settlePending(ctx, ticket, u, err)
	}
	return errors.Join(err, loadErr)
}

func (s *Service) updateRunningSettings(ctx context.Context, u roomUpdate, now bridge.Spec) (err error) {
	var commands []bridge.Command
	if u.Secrets {
		commands = append(commands, bridge.SetSecrets{Secrets: now.Secrets})
	}
	if u.Title {
		commands = append(commands, bridge.Describe{Title: &now.Title, Defines: true})
	}
	if len(commands) > 0 {
		err = s.runCommands(ctx, now.ID, commands...)
	}
	if u.Waiting {
		err = errors.Join(err, s.updateRunningWaiting(ctx, now))
	}
	return err
}

// updateRunningWaiting sets the address first, because disabling the waiting room admits the guests at an open one.
func (s *Service) updateRunningWaiting(ctx context.Context, now bridge.Spec) error {
	err := s.runCommands(ctx, now.ID, bridge.OpenAddress{On: now.OpenAddress, Defines: true})
	if err != nil {
		return err
	}
	return s.runCommands(ctx, now.ID, bridge.SetWaitingRoom{On: now.WaitingRoom, Defines: true})
}

func (s *Service) runCommands(ctx context.Context, room bridge.RoomID, commands ...bridge.Command) error {
	return bridge.IgnoreGone(bridge.RunCommands(ctx, s.env.Host, room, "schedule", commands...))
}

// updateRunningRoles applies promotions and demotions to the attendees who are in a meeting, also in breakout rooms, and
// admits the promoted ones. The owner stays a moderator.
//
// A removed moderator is demoted, because the revocation takes seconds to end the session.
func (s *Service) updateRunningRoles(ctx context.Context, u roomUpdate, m persist.Meeting) error {
	byGrant, byAccount := u.findRoles(m)
	if len(byGrant) == 0 {
		return nil
	}
	return bridge.IgnoreGone(bridge.AsService(ctx, s.env.Host, m.Room.Spec.ID, bridge.AccessService, func(room *bridge.Session) (err error) {
		grants := map[bridge.ParticipantID]bridge.GrantID{}
		for _, p := range room.At.Present {
			grants[p.ID] = p.Grant.ID
		}
		for _, p := range slices.Concat(room.At.Participants, room.At.Elsewhere, room.At.Knocking) {
			role := cmp.Or(byAccount[persist.AccountOf(p.User)], byGrant[grants[p.ID]])
			affected := role != bridge.NoRole && p.EntitledUser() != "" && p.Kind != bridge.Phone && !p.Owner
			if affected && (p.Role == bridge.Moderator) != (role == bridge.Moderator) {
				err = errors.Join(err, bridge.IgnoreGone(room.Do(ctx, bridge.SetRole{Target: p.ID, Role: role})))
			}
			if affected && role == bridge.Moderator {
				err = errors.Join(err, bridge.IgnoreGone(room.Do(ctx, bridge.Admit{Target: p.ID, OK: true})))
			}
		}
		return errors.Join(err, bridge.IgnoreCode(room.Do(ctx, bridge.RecheckAccess{}), bridge.NotSupported))
	}))
}

// findRoles returns the current roles of the update's attendees. A removed attendee is a speaker.
func (u roomUpdate) findRoles(m persist.Meeting) (map[bridge.GrantID]bridge.Role, map[persist.AccountID]bridge.Role) {
	current := map[bridge.GrantID]bridge.Role{}
	for _, a := range listModerators(m) {
		current[a.InvitationTo(m).ID] = a.Role
	}
	byGrant, byAccount := map[bridge.GrantID]bridge.Role{}, map[persist.AccountID]bridge.Role{}
	for id, account := range u.Roles {
		byGrant[id] = max(current[id], bridge.Speaker)
		byAccount[account] = max(byAccount[account], byGrant[id])
	}
	return byGrant, byAccount
}

func listModerators(m persist.Meeting) []persist.Attendee {
	return slices.DeleteFunc(slices.Clone(m.Attendees), func(a persist.Attendee) bool { return a.Role != bridge.Moderator })
}

// changedRoles returns the attendees who have lost or gained the moderator role. It always includes the named person,
// who may be zero.
func changedRoles(was, m persist.Meeting, named Person) []persist.Attendee {
	demoted, _ := mailed.SplitAttendees(m, listModerators(was), listModerators(m))
	promoted, _ := mailed.SplitAttendees(m, listModerators(m), listModerators(was))
	changed := slices.Concat(demoted, promoted)
	for _, a := range m.Attendees {
		if named.Is(a) {
			changed = append(changed, a)
		}
	}
	return changed
}
