package lobby

import (
	"cmp"
	"net/http"
	"strings"

	"dragoman/bridge"
)

// roomState is the information that the page needs before it joins a room.
type roomState struct {
	Exists      bool `json:"exists"`
	Password    bool `json:"password"`     // joining needs a password, an invitation code or a link
	LinkInvalid bool `json:"link_invalid"` // the request has a key that is unknown, revoked or expired

	// The other fields are set only for a visitor who may join without further credentials.
	Title       string `json:"title,omitempty"`
	WaitingRoom bool   `json:"waiting_room,omitempty"`
	GuestKey    string `json:"guest_key,omitempty"` // for the holder of a moderator link
}

// room sends the state of a room. The key of a link is sent as a bearer token, because proxies log URLs.
func (c Config) room(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	id, err := bridge.Normalize(r.FormValue("room"))
	if err != nil {
		http.Error(w, bridge.MessageOf(err), http.StatusBadRequest)
		return
	}
	switch state, err := c.lookUpRoom(r, id); {
	case err == nil, bridge.CodeOf(err) == bridge.NotFound:
		reply(w, state)
	default:
		http.Error(w, bridge.MessageOf(err), http.StatusServiceUnavailable)
	}
}

func (c Config) lookUpRoom(r *http.Request, id bridge.RoomID) (roomState, error) {
	info, err := c.Lookup(r.Context(), id)
	if err != nil {
		return roomState{}, err
	}
	s := roomState{Exists: true, Password: info.Invited || info.Secured[bridge.Speaker] && info.Secured[bridge.Listener]}
	if key, given := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); given {
		guestKey, err := c.Link(r.Context(), id, bridge.Secret(key))
		if err != nil || info.Public {
			s.LinkInvalid = true
			return s, err
		}
		s.GuestKey = guestKey
	} else if s.Password || info.Users {
		return s, nil
	}
	s.Title, s.WaitingRoom = cmp.Or(info.Title, string(id)), info.WaitingRoom
	return s, nil
}
