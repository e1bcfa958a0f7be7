package admin

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Card lists how to join a room from each dialect.
type Card struct {
	Room        string       `json:"room"`
	JoinMethods []JoinMethod `json:"ways"`
	Note        string       `json:"note,omitempty"` // what else a client needs, or why a link is missing

	DialIn *DialIn `json:"dial_in,omitempty"`
}

// Notes of a Card.
const (
	noteNotRunning = "The room is not running. k3k invitation links work once it is."
	noteReadOnly   = "The room has an invitation code, which a read-only key cannot read."
	noteNoInvite   = "The room has no valid invitation code. Create one with `dragoman room invite`, and print the card again."
	noteOwnCode    = "The room requires an invitation. Create a code with `dragoman room invite`; clients enter it as the password."
	noteCode       = "Clients of other dialects than k3k enter the invitation code as the password. " +
		"If the room also has a password, they enter the code, a space and the password."
	noteUnlisted  = "The room is unlisted, so k3k clients need an invitation from its owner."
	noteNeedsLink = "This address admits only the room's signed-in owner and invitees. Create a link for guests with `dragoman room link`."
)

// card lists how to join a room, whether or not it exists yet.
func (d *Dialect) card(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	info, err := d.lookUpAnywhere(r.Context(), id)
	if bridge.CodeOf(err) == bridge.NotFound {
		info, err = bridge.Info{ID: id}, nil
	}
	if err != nil {
		return err
	}
	code, note, err := d.cardInvite(r, info)
	if err != nil {
		return err
	}
	card := Card{Room: string(id), JoinMethods: []JoinMethod{}, Note: note}
	if card.DialIn, err = d.cardDialIn(r, id); err != nil {
		return err
	}
	if d.cfg.JoinMethods != nil {
		card.JoinMethods = append(card.JoinMethods, d.cfg.JoinMethods(info, code)...)
	}
	if d.cfg.LobbyOnly {
		card.addLobby(d.cfg.LobbyURL(), code)
	}
	writeJSON(w, http.StatusOK, card)
	return nil
}

// addLobby completes the card of a site without dialects, where a room's name admits no guest. code may be empty.
func (c *Card) addLobby(page, code string) {
	address := page + "?room=" + url.QueryEscape(c.Room)
	switch {
	case code != "":
		address, c.Note = page+"?invite="+code, ""
	case c.Note != noteReadOnly:
		c.Note = noteNeedsLink
	}
	c.JoinMethods = append(c.JoinMethods, JoinMethod{Dialect: "lobby", How: "Browser", URL: address})
}

// cardInvite returns the stored invitation code that the request may see, if any, and the note of the card.
func (d *Dialect) cardInvite(r *http.Request, room bridge.Info) (code, note string, err error) {
	stores, err := d.storesInvites(r.Context(), room.ID)
	if err == nil && stores {
		code, err = d.longestInvite(r.Context(), room.ID)
	}
	if err != nil {
		return "", "", err
	}
	_, denied := d.authorize(r, true)
	switch {
	case code != "" && denied != nil:
		return "", noteReadOnly, nil
	case code != "" && room.Invited:
		return code, noteCode, nil
	case code != "":
		return code, "", nil
	case room.Invited && stores:
		return "", noteNoInvite, nil
	case room.Invited:
		return "", noteOwnCode, nil
	case room.Unlisted:
		return "", noteUnlisted, nil
	}
	if _, err := d.host.Lookup(r.Context(), room.ID); bridge.CodeOf(err) == bridge.NotFound && !room.Keep {
		note = noteNotRunning
	}
	return "", note, nil
}

// longestInvite returns the code of a room's valid invite that expires last, or "". It skips the personal codes of
// invitees, which stop working when the invitee is removed.
func (d *Dialect) longestInvite(ctx context.Context, room bridge.RoomID) (string, error) {
	var best persist.Invite
	all, err := persist.ListAll(ctx, d.store.Invites().List, room)
	if err != nil {
		return "", err
	}
	for _, i := range all {
		switch {
		case !i.Good(time.Now()) || i.Code.Derived():
		case i.Expires.IsZero():
			return i.Code.String(), nil
		case i.Expires.After(best.Expires):
			best = i
		}
	}
	if best.Code.IsZero() {
		return "", nil
	}
	return best.Code.String(), nil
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
