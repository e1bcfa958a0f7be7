package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
)

// InviteRequest is the request to create an invitation code.
type InviteRequest struct {
	ValidFor string `json:"valid_for,omitempty"` // a duration; default 24h
}

// Invite is an invitation code. A client of any dialect sends it as the room's password.
type Invite struct {
	ID      bridge.GrantID `json:"id,omitempty"`
	Code    string         `json:"code"`
	Expires time.Time      `json:"expires"`
}

// grantRoom returns the room whose grants a request manages.
func (d *Dialect) grantRoom(r *http.Request) (bridge.RoomID, error) {
	if d.cfg.Access == nil {
		return "", bridge.Errorf(bridge.NotSupported, "cannot manage links, invitation codes and other grants: the node has no database")
	}
	return roomIn(r)
}

// lookUpAnywhere also finds a room that is defined or has a checkpoint, but is not running.
func (d *Dialect) lookUpAnywhere(ctx context.Context, room bridge.RoomID) (bridge.Info, error) {
	if d.cfg.Access == nil {
		return d.host.Lookup(ctx, room)
	}
	return d.cfg.Access.Lookup(ctx, room)
}

func (d *Dialect) createInvite(w http.ResponseWriter, r *http.Request) error {
	var in InviteRequest
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	validFor, err := time.ParseDuration(cmp.Or(in.ValidFor, "24h"))
	if err != nil || validFor <= 0 {
		return bridge.Errorf(bridge.BadRequest, "valid_for must be a positive duration such as 2h")
	}
	room, err := d.grantRoom(r)
	if err != nil {
		return err
	}
	expires := time.Now().Add(validFor).UTC()
	code, err := d.cfg.Access.IssueCode(r.Context(), room, expires)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusCreated, Invite{ID: access.CodeID(code), Code: code.String(), Expires: expires})
	return nil
}

// revokeInvite takes the code from the body, because request paths are logged.
func (d *Dialect) revokeInvite(w http.ResponseWriter, r *http.Request) error {
	var in Invite
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	var code bridge.UUID
	if code.UnmarshalText([]byte(in.Code)) != nil {
		return bridge.Errorf(bridge.BadRequest, "code must be an invitation code")
	}
	room, err := d.grantRoom(r)
	if err != nil {
		return err
	}
	switch err := d.cfg.Access.RevokeCode(r.Context(), room, code); {
	case bridge.CodeOf(err) == bridge.NotFound:
		return bridge.Errorf(bridge.NotFound, "the room has no such invitation code")
	case err != nil:
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
