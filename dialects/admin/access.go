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
	expires := time.Now().Add(validFor).UTC()
	code, err := d.issueCode(r.Context(), room, expires)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusCreated, Invite{Code: code, Expires: expires})
	return nil
}

// storesInvites reports whether a room's codes are persist.Invites. That holds for the rooms of k3k, whose clients
// find a room by its code alone.
func (d *Dialect) storesInvites(ctx context.Context, room bridge.RoomID) (bool, error) {
	if d.store == nil || new(bridge.UUID).UnmarshalText([]byte(room)) != nil {
		return false, nil
	}
	_, err := d.store.Rooms().Get(ctx, room)
	if bridge.CodeOf(err) == bridge.NotFound {
		return false, nil
	}
	return err == nil, err
}

// issueCode creates an invitation code for a room.
func (d *Dialect) issueCode(ctx context.Context, room bridge.RoomID, expires time.Time) (string, error) {
	codes, err := d.roomCodes()
	if err != nil {
		return "", err
	}
	stores, err := d.storesInvites(ctx, room)
	if err != nil {
		return "", err
	}
	if !stores {
		code, err := codes.Issue(ctx, room, expires)
		return code.String(), err
	}
	i := persist.Invite{Code: persist.NewInviteCode(), Room: room, Expires: expires, Active: true}
	return i.Code.String(), d.store.Invites().Create(ctx, i)
}

// deactivateInvite revokes a stored invite. It returns NotFound unless the invite is valid for the room.
func (d *Dialect) deactivateInvite(ctx context.Context, room bridge.RoomID, text string) error {
	var code persist.InviteCode
	if err := code.UnmarshalText([]byte(text)); err != nil {
		return err
	}
	_, err := d.store.Invites().Change(ctx, code, func(i *persist.Invite) error {
		if i.Room != room || !i.Active {
			return bridge.Errorf(bridge.NotFound, "there is no such invite")
		}
		i.Active, i.Updated, i.UpdatedBy = false, time.Now(), persist.AccountID{}
		return nil
	})
	return err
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
	if bridge.CodeOf(err) == bridge.NotFound {
		err = d.deactivateInvite(r.Context(), room, in.Code)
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
