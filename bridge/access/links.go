package access

import (
	"context"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// applyLink replaces a password that is the key of an operator's link with the link's role.
func applyLink(ctx context.Context, links persist.RoomLinks, req bridge.JoinRequest) (bridge.JoinRequest, error) {
	if !persist.IsLinkKey(req.Secret) {
		return req, nil
	}
	link, err := links.Get(ctx, req.Room, req.Secret)
	if bridge.CodeOf(err) == bridge.NotFound {
		return req, bridge.Errorf(bridge.WrongSecret, "the link has expired or was revoked: ask for a new one")
	}
	if err != nil {
		return req, err
	}
	if req.Grant.Role == bridge.NoRole || req.Grant.Role > link.Role { // otherwise the gate's limit applies
		req.Grant.Role = link.Role
	}
	req.Secret, req.Grant.Kind, req.Grant.ID = "", bridge.GrantLink, persist.GrantIDOf(bridge.GrantLink, req.Secret)
	req.Grant.Private = true // a client may have created a room of the same name since the link was issued
	return req, nil
}
