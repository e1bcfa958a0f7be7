package admin

import (
	"context"
	"maps"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// maxPassword is the room's limit, in bytes. A stored room with a longer password could not open.
const maxPassword = 1024

// Passwords is the request to change a kept room's passwords. The fields are those of Spec. A role for which the
// request has no password keeps its current one.
type Passwords struct {
	Password *string           `json:"password,omitempty"`
	Secrets  map[string]string `json:"secrets,omitempty"`
}

func (p Passwords) applyTo(room *persist.StoredRoom) error {
	if !isKept(*room) {
		return bridge.Errorf(bridge.BadRequest, "cannot change the password: the room belongs to a user, who can change it")
	}
	changed, err := Spec{Password: p.Password, Secrets: p.Secrets}.secrets(room.Spec.Default)
	if err != nil {
		return err
	}
	if len(changed) == 0 {
		return bridge.Errorf(bridge.BadRequest, "the request has no password")
	}
	all := map[bridge.Role]bridge.Secret{}
	maps.Copy(all, room.Spec.Secrets)
	maps.Copy(all, changed)
	for role, secret := range all {
		if len(secret) > maxPassword {
			return bridge.Errorf(bridge.BadRequest, "a password is longer than %d bytes", maxPassword)
		}
		if role != bridge.Moderator && secret == all[bridge.Moderator] {
			return bridge.Errorf(bridge.BadRequest, "the moderator password equals another password, so everyone who has that one would be a moderator")
		}
	}
	room.Spec.Secrets, room.Updated = all, time.Now()
	return nil
}

func (d *Dialect) changePasswords(w http.ResponseWriter, r *http.Request) error {
	var in Passwords
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	room, err := d.storePasswords(r.Context(), id, in)
	if err != nil {
		return err
	}
	return d.command(w, r, bridge.SetSecrets{Secrets: room.Spec.Secrets})
}

func (d *Dialect) storePasswords(ctx context.Context, id bridge.RoomID, p Passwords) (room persist.StoredRoom, err error) {
	if d.store == nil {
		return room, bridge.Errorf(bridge.NotSupported, "this node stores no rooms")
	}
	if d.cfg.IsConfigured != nil && d.cfg.IsConfigured(id) {
		return room, bridge.Errorf(bridge.BadRequest, "cannot change the password: the room is in the configuration; change it there, and reload")
	}
	room, err = d.store.Rooms().Change(ctx, id, p.applyTo)
	if bridge.CodeOf(err) == bridge.NotFound {
		err = bridge.Errorf(bridge.NotFound, "there is no kept room of this name; close a room that was created without --keep, and create it again")
	}
	return room, err
}
