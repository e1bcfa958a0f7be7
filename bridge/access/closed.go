package access

import (
	"context"

	"dragoman/bridge"
)

// checkClosed refuses a client that would enter a room of a closed site by its name alone; see Config.ClosedBy.
func (h *Host) checkClosed(ctx context.Context, req bridge.JoinRequest) error {
	if h.cfg.ClosedBy == nil || hasCredential(req) {
		return nil
	}
	key := h.cfg.ClosedBy(req.Dialect, req.Room)
	if key == "" {
		return nil
	}
	room, err := h.Lookup(ctx, req.Room)
	if err != nil {
		return err
	}
	checksPassword := req.Secret != "" && (room.Secured[bridge.Moderator] || room.Secured[bridge.Speaker] || room.Secured[bridge.Listener])
	if checksPassword || room.Invited || room.Users || room.RoleWithoutPassword() == bridge.NoRole || room.HasSecretName() {
		return nil
	}
	return bridge.Errorf(bridge.Unauthenticated, "the site is closed to visitors (%s): join with a link, an account or the room's password", key).
		WithReason("refusal.needsInvitation")
}

// hasCredential reports whether the server has verified more than the room's name.
func hasCredential(req bridge.JoinRequest) bool {
	hasGrant := req.Grant.Kind != bridge.GrantNone || req.Grant.ID != ""
	isMember := req.Again || req.Alias != nil || req.IsCompanion()
	return hasGrant || isMember || req.EntitledUser() != "" || req.IsProgram() || req.Kind == bridge.Federated
}
