package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// InviteRequest is the request to create an invitation code.
type InviteRequest struct {
	ValidFor string `json:"valid_for,omitempty"` // a duration; default 24h
}

// Invite is an invitation code. A client of any dialect sends it as the room's password.
type Invite struct {
	Code    string    `json:"code"`
	Expires time.Time `json:"expires"`
}

func (d *Dialect) roomCodes() (persist.RoomCodes, error) {
	if d.store == nil {
		return persist.RoomCodes{}, bridge.Errorf(bridge.NotSupported, "cannot manage invitation codes: the node has no database")
	}
	return persist.RoomCodes{Tickets: d.store.Tickets()}, nil
}

// lookUpAnywhere also finds a room that is stored or has a checkpoint, but is not running.
func (d *Dialect) lookUpAnywhere(ctx context.Context, room bridge.RoomID) (bridge.Info, error) {
	info, err := d.host.Lookup(ctx, room)
	if bridge.CodeOf(err) != bridge.NotFound || d.store == nil {
		return info, err
	}
	if stored, err := d.store.Rooms().Get(ctx, room); bridge.CodeOf(err) != bridge.NotFound {
		return stored.Spec.Info(), err
	}
	saved, err := d.store.Checkpoints().Load(ctx, room)
	return saved.Spec.Info(), err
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
	room, err := roomIn(r)
	if err != nil {
		return err
	}
	switch info, err := d.lookUpAnywhere(r.Context(), room); {
	case err == nil && !info.Invited:
		return bridge.Errorf(bridge.BadRequest, "cannot create an invitation code: the room admits by name or password, not by invitation")
	case err != nil && bridge.CodeOf(err) != bridge.NotFound:
		return err
	}
	codes, err := d.roomCodes()
	if err != nil {
		return err
	}
	expires := time.Now().Add(validFor).UTC()
	code, err := codes.Issue(r.Context(), room, expires)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusCreated, Invite{Code: code.String(), Expires: expires})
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
	room, err := roomIn(r)
	if err != nil {
		return err
	}
	codes, err := d.roomCodes()
	if err == nil {
		err = codes.Revoke(r.Context(), room, code)
	}
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return bridge.Errorf(bridge.NotFound, "the room has no such invitation code")
	case err != nil:
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (d *Dialect) liftBans(w http.ResponseWriter, r *http.Request) error {
	return d.command(w, r, bridge.LiftBans{})
}
