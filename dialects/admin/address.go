package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// parseAddress returns the room's name or the invite code in a link to a meeting. A code may also stand alone.
func parseAddress(text string) (room string, code persist.InviteCode) {
	text = strings.Trim(text, " <>")
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		room, text = u.Query().Get("room"), u.Query().Get("invite")
		switch dir, last := path.Split(strings.TrimSuffix(u.Path, "/")); path.Base(dir) {
		case "invite":
			text = last
		case "room":
			room = last
		}
	}
	if code.UnmarshalText([]byte(text)) != nil {
		return room, persist.InviteCode{}
	}
	return room, code
}

// resolveRoom returns the name of the room that a meeting's address or link leads to. It returns any other text unchanged,
// and also the name of a running room.
func (d *Dialect) resolveRoom(r *http.Request, text string) (string, error) {
	room, code := parseAddress(text)
	if room == "" && code.IsZero() || d.store == nil {
		return text, nil
	}
	if _, err := d.host.Lookup(r.Context(), bridge.RoomID(text)); err == nil {
		return text, nil
	}
	if room != "" {
		return room, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
	defer cancel()
	invite, err := d.store.Invites().Get(ctx, code)
	switch {
	case err == nil && (invite.Active || !d.isReadOnly(r)):
		return string(invite.Room), nil
	case !strings.Contains(text, "/"): // the ID of a room that does not run
		return text, nil
	}
	return "", cmp.Or[error](bridge.IgnoreCode(err, bridge.NotFound), bridge.Errorf(bridge.NotFound, "no meeting has this address"))
}

// takeRoomFromQuery replaces the room "-" with the parameter "room", for names that a path cannot carry, such as "..".
func takeRoomFromQuery(r *http.Request) {
	query := r.URL.Query()
	if r.PathValue("room") != "-" || !query.Has("room") {
		return
	}
	r.SetPathValue("room", query.Get("room"))
	r.URL.Path = strings.Replace(r.URL.Path, "/-", "/"+query.Get("room"), 1)
	query.Del("room")
	r.URL.RawQuery = query.Encode()
}

// resolveRooms applies resolveRoom to the room in a request's path and query. It also changes the path, which is logged
// and must not contain a code or a key.
func (d *Dialect) resolveRooms(r *http.Request) error {
	takeRoomFromQuery(r)
	given := r.PathValue("room")
	room, err := d.resolveRoom(r, given)
	if err != nil {
		return err
	}
	if room != given {
		r.SetPathValue("room", room)
		r.URL.Path = strings.Replace(r.URL.Path, given, room, 1)
	}
	query := r.URL.Query()
	if room, err = d.resolveRoom(r, query.Get("room")); room != query.Get("room") {
		query.Set("room", room)
		r.URL.RawQuery = query.Encode()
	}
	return err
}

// roomNamed returns the room that a field of a request's body names.
func (d *Dialect) roomNamed(r *http.Request, text string) (bridge.RoomID, error) {
	name, err := d.resolveRoom(r, text)
	if err != nil {
		return "", err
	}
	return bridge.Normalize(name)
}
