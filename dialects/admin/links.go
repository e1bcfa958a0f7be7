package admin

import (
	"cmp"
	"net/http"
	"net/url"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// LinkRequest is the request to create a link to a room.
type LinkRequest struct {
	Moderator bool   `json:"moderator,omitempty"`
	ValidFor  string `json:"valid_for,omitempty"` // a duration; default 168h; 0 for a link that does not expire
}

// Link is a link that leads into a room through the lobby page.
type Link struct {
	URL     string     `json:"url,omitempty"`
	Key     string     `json:"key"`               // clients of other pages enter it as the room's password
	Expires *time.Time `json:"expires,omitempty"` // nil if the link does not expire
}

func (d *Dialect) roomLinks() (persist.RoomLinks, error) {
	if d.store == nil {
		return persist.RoomLinks{}, bridge.Errorf(bridge.NotSupported, "cannot manage links: the node has no database")
	}
	return persist.RoomLinks{Tickets: d.store.Tickets()}, nil
}

// linkTarget returns the request's room and the address of the lobby page.
func (d *Dialect) linkTarget(r *http.Request) (room bridge.Info, page string, err error) {
	if d.cfg.LobbyURL != nil {
		page = d.cfg.LobbyURL()
	}
	if page == "" {
		return room, "", bridge.Errorf(bridge.NotSupported, "cannot create a link: the lobby page is not served (lobby.enabled)")
	}
	id, err := roomIn(r)
	if err != nil {
		return room, "", err
	}
	if room, err = d.lookUpAnywhere(r.Context(), id); bridge.CodeOf(err) == bridge.NotFound {
		return room, "", bridge.Errorf(bridge.NotFound, "cannot create a link: there is no such room; create it first")
	}
	if err == nil && room.Public {
		err = bridge.Errorf(bridge.BadRequest, "cannot create a link: a client has created the room, and any client can reuse its name; create a room as the operator")
	}
	room.ID = id
	return room, page, err
}

func (d *Dialect) createLink(w http.ResponseWriter, r *http.Request) error {
	var in LinkRequest
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	validFor, err := time.ParseDuration(cmp.Or(in.ValidFor, "168h"))
	if err != nil || validFor < 0 {
		return bridge.Errorf(bridge.BadRequest, "valid_for must be a duration such as 2h, or 0 for a link that does not expire")
	}
	links, err := d.roomLinks()
	if err != nil {
		return err
	}
	room, page, err := d.linkTarget(r)
	if err != nil {
		return err
	}
	var out Link
	var expires time.Time
	if validFor > 0 {
		expires = time.Now().Add(validFor).UTC()
		out.Expires = &expires
	}
	issue := links.IssueGuest
	if in.Moderator {
		issue = links.IssueModerator
	}
	key, err := issue(r.Context(), room.ID, min(cmp.Or(room.Default, bridge.Speaker), bridge.Speaker), expires)
	if err != nil {
		return err
	}
	// Browsers do not send the fragment, so the key reaches no proxy's log.
	out.Key, out.URL = string(key), page+"?room="+url.QueryEscape(string(room.ID))+"#key="+string(key)
	writeJSON(w, http.StatusCreated, out)
	return nil
}

// revokeLink takes the key from the body, because request paths are logged.
func (d *Dialect) revokeLink(w http.ResponseWriter, r *http.Request) error {
	var in Link
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	room, err := roomIn(r)
	if err != nil {
		return err
	}
	links, err := d.roomLinks()
	if err == nil {
		err = links.Revoke(r.Context(), room, bridge.Secret(in.Key))
	}
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return bridge.Errorf(bridge.NotFound, "the room has no such link")
	case err != nil:
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
