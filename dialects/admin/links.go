package admin

import (
	"cmp"
	"net/http"
	"net/url"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
)

// LinkRequest is the request to create a link to a room.
type LinkRequest struct {
	Moderator bool   `json:"moderator,omitempty"`
	ValidFor  string `json:"valid_for,omitempty"` // a duration; default 168h; 0 for a link that does not expire
}

// Link is a link that leads into a room through the lobby page.
type Link struct {
	ID      bridge.GrantID `json:"id,omitempty"`
	URL     string         `json:"url,omitempty"`
	Key     string         `json:"key"`               // clients of other pages enter it as the room's password
	Expires *time.Time     `json:"expires,omitempty"` // nil if the link does not expire
}

// linkTarget returns the request's room and the address of the lobby page.
func (d *Dialect) linkTarget(r *http.Request) (room bridge.RoomID, page string, err error) {
	if d.cfg.LobbyURL != nil {
		page = d.cfg.LobbyURL()
	}
	if page == "" {
		return room, "", bridge.Errorf(bridge.NotSupported, "cannot create a link: the lobby page is not served (lobby.enabled)")
	}
	room, err = d.grantRoom(r)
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
	key, err := d.cfg.Access.IssueLink(r.Context(), room, in.Moderator, expires)
	if err != nil {
		return err
	}
	// Browsers do not send the fragment, so the key reaches no proxy's log.
	out.ID, out.Key, out.URL = access.LinkID(key), string(key), page+"?room="+url.QueryEscape(string(room))+"#key="+string(key)
	writeJSON(w, http.StatusCreated, out)
	return nil
}

// revokeLink takes the key from the body, because request paths are logged.
func (d *Dialect) revokeLink(w http.ResponseWriter, r *http.Request) error {
	var in Link
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	room, err := d.grantRoom(r)
	if err != nil {
		return err
	}
	switch err := d.cfg.Access.RevokeLink(r.Context(), room, bridge.Secret(in.Key)); {
	case bridge.CodeOf(err) == bridge.NotFound:
		return bridge.Errorf(bridge.NotFound, "the room has no such link")
	case err != nil:
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
