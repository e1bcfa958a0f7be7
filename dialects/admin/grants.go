package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
)

// Grants lists who can enter a room.
type Grants struct {
	RoomTitle string  `json:"room_title,omitempty"` // of the room or its meeting
	Grants    []Grant `json:"grants"`
}

// Grant is one reason why clients can enter a room. It contains no secret.
type Grant struct {
	ID        bridge.GrantID   `json:"id,omitempty"`
	Kind      bridge.GrantKind `json:"kind"`
	Holder    string           `json:"holder,omitempty"`
	Role      string           `json:"role,omitempty"` // empty: the room decides
	Issuer    string           `json:"issuer,omitempty"`
	Issued    time.Time        `json:"issued,omitzero"`
	Expires   time.Time        `json:"expires,omitzero"`
	State     access.State     `json:"state"`
	Revocable bool             `json:"revocable"`
	Sessions  []GrantSession   `json:"sessions"`
}

// GrantSession is a participant that has joined with a grant.
type GrantSession struct {
	ID      bridge.ParticipantID `json:"id"`
	Name    string               `json:"name"`
	Dialect string               `json:"dialect"`
}

func grantOf(e access.Entry) Grant {
	g := Grant{
		ID: e.ID, Kind: cmp.Or(e.Kind, "name"), Holder: e.Holder, Role: enumName(roleNames, e.Role), Issuer: e.Issuer,
		Issued: e.Issued.UTC(), Expires: e.Expires.UTC(), State: e.State, Revocable: e.Revocable(), Sessions: []GrantSession{},
	}
	for _, p := range e.Sessions {
		g.Sessions = append(g.Sessions, GrantSession{ID: p.ID, Name: p.Name, Dialect: p.Dialect})
	}
	return g
}

func (d *Dialect) listGrants(w http.ResponseWriter, r *http.Request) error {
	room, err := d.grantRoom(r)
	if err != nil {
		return err
	}
	entries, err := d.listEntries(r.Context(), room)
	if err != nil {
		return err
	}
	out := Grants{RoomTitle: d.findRoomTitle(r.Context(), room), Grants: []Grant{}}
	for _, e := range entries {
		out.Grants = append(out.Grants, grantOf(e))
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

// listEntries returns a room's grants, with the recipients of mailed links as their holders.
func (d *Dialect) listEntries(ctx context.Context, room bridge.RoomID) ([]access.Entry, error) {
	entries, err := d.cfg.Access.ListGrants(ctx, room)
	recipients := map[bridge.UserID]string{}
	for _, e := range entries {
		if e.Mail != "" {
			recipients[mailed.Invitee(d.env.IDs, room, e.Mail)] = e.Mail
		}
	}
	for i, e := range entries {
		entries[i].Holder = cmp.Or(e.Holder, recipients[e.Invitee])
	}
	return entries, err
}

func (d *Dialect) revokeGrant(w http.ResponseWriter, r *http.Request) error {
	room, err := d.grantRoom(r)
	id := bridge.GrantID(r.PathValue("grant"))
	if err == nil {
		err = d.cfg.Access.Revoke(r.Context(), room, id)
	}
	if err == nil {
		err = d.removeInvitee(r.Context(), room, id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// removeInvitee removes the attendee that has a grant, if there is one.
func (d *Dialect) removeInvitee(ctx context.Context, room bridge.RoomID, id bridge.GrantID) error {
	m, err := d.env.Schedule().FindRoom(ctx, room)
	if err == nil && len(m.Attendees) > 0 {
		operator := schedule.Actor{Authorized: true, Silent: true}
		err = d.env.Schedule().RemoveAttendees(ctx, operator, m.ID, func(a persist.Attendee) bool { return a.InvitationTo(m).ID == id })
	}
	return bridge.IgnoreCode(err, bridge.NotFound)
}
