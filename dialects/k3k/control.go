package k3k

import (
	"context"

	"dragoman/bridge"
)

// raiseHand handles raise_hand (PROTOCOL.md 7.2).
func (ms *membership) raiseHand(ctx context.Context, _ noFields) error {
	err := ms.setHand(ctx, true, "hand_raised")
	if bridge.CodeOf(err) == bridge.NotSupported {
		return refuse("raise_hands_disabled")
	}
	return err
}

// lowerHand handles lower_hand.
func (ms *membership) lowerHand(ctx context.Context, _ noFields) error {
	return ms.setHand(ctx, false, "hand_lowered")
}

func (ms *membership) setHand(ctx context.Context, up bool, response string) error {
	ms.handsReset = nil
	if err := ms.session.Do(ctx, bridge.RaiseHand{Up: up}); err != nil {
		return err
	}
	return ms.handler.sendSince(sinceHandReplies, nsControl, response, nil)
}

// grantModerator handles grant_moderator_role (PROTOCOL.md 7.5).
func (ms *membership) grantModerator(ctx context.Context, q target) error {
	return ms.setRole(ctx, q.Target, bridge.Moderator, "moderator_role_granted")
}

// revokeModerator handles revoke_moderator_role.
func (ms *membership) revokeModerator(ctx context.Context, q target) error {
	return ms.setRole(ctx, q.Target, bridge.Speaker, "moderator_role_revoked")
}

func (ms *membership) setRole(ctx context.Context, id bridge.ParticipantID, role bridge.Role, response string) error {
	m := ms.member(id)
	switch {
	case !ms.me.info().Can.Has(bridge.Managing):
		return refuse(insufficient)
	case m == nil || m.isModerator() == (role == bridge.Moderator):
		return refuse("nothing_to_do")
	case m.isOwner():
		return refuse("target_is_room_owner")
	}
	if err := ms.session.Do(ctx, bridge.SetRole{Target: id, Role: role}); err != nil {
		return err
	}
	return ms.handler.sendSince(sinceRoleReplies, nsControl, response, target{id})
}

// member returns an announced participant or the client itself. It returns nil for any other ID.
func (ms *membership) member(id bridge.ParticipantID) *member {
	if id == ms.me.info().ID {
		return ms.me
	}
	return ms.members.Get(id)
}
