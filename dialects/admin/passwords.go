package admin

import (
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Passwords is the request to change the passwords of a room that the API has created. The fields are those of Spec.
// A role for which the request has no password keeps its current one.
type Passwords struct {
	Password *string           `json:"password,omitempty"`
	Secrets  map[string]string `json:"secrets,omitempty"`
	Remove   []string          `json:"remove,omitempty"` // the roles that no longer have a password
}

// secrets returns the passwords that the request names. A removed one is empty.
func (p Passwords) secrets(defaultRole bridge.Role) (map[bridge.Role]bridge.Secret, error) {
	changed, err := Spec{Password: p.Password, Secrets: p.Secrets}.secrets(defaultRole)
	if err != nil {
		return nil, err
	}
	for _, name := range p.Remove {
		role, err := roleNamed(name)
		if err != nil || role == bridge.NoRole {
			return nil, bridge.Errorf(bridge.BadRequest, "the elements of remove must be listener, speaker or moderator")
		}
		if changed[role] != "" {
			return nil, bridge.Errorf(bridge.BadRequest, "the request both sets and removes the %s password", name)
		}
		changed[role] = ""
	}
	if len(changed) == 0 {
		return nil, bridge.Errorf(bridge.BadRequest, "the request has no password")
	}
	return changed, nil
}

func (p Passwords) applyToStored(room *persist.StoredRoom) error {
	if !isKept(*room) {
		return bridge.Errorf(bridge.BadRequest, "cannot change the password: the room belongs to a user, who can change it")
	}
	changed, err := p.secrets(room.Spec.Default)
	if err != nil {
		return err
	}
	room.Spec.Secrets, err = bridge.MergeSecrets(room.Spec.Secrets, changed)
	room.Updated = time.Now()
	return err
}

func (p Passwords) applyToTemporary(ctx context.Context, s *bridge.Session) error {
	changed, err := p.secrets(s.At.Room.Default)
	if err != nil {
		return err
	}
	return s.Do(ctx, bridge.ChangeSecrets{Secrets: changed})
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
	if d.isConfigured(id) {
		return bridge.Errorf(bridge.BadRequest, "cannot change the password: the room is in the configuration; change it there, and reload")
	}
	if d.store != nil {
		room, err := d.store.Rooms().Change(r.Context(), id, in.applyToStored)
		if err == nil {
			return d.command(w, r, bridge.SetSecrets{Secrets: room.Spec.Secrets})
		}
		if bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	err = d.withSession(r.Context(), id, func(s *bridge.Session) error { return in.applyToTemporary(r.Context(), s) })
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
