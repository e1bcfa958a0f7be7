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
	Account     bool   `json:"account,omitempty"`   // the visitor's account admits to the room
}

// room sends the state of a room. The key of a link, or an invitation code in place of the room's name, is sent in the
// Authorization header, because proxies log URLs.
func (c Config) room(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	switch state, err := c.lookUpRequest(r); {
	case bridge.CodeOf(err) == bridge.BadRequest:
		http.Error(w, bridge.MessageOf(err), http.StatusBadRequest)
	case err == nil, bridge.CodeOf(err) == bridge.NotFound:
		reply(w, state)
	default:
		http.Error(w, bridge.MessageOf(err), http.StatusServiceUnavailable)
	}
}

func (c Config) lookUpRequest(r *http.Request) (roomState, error) {
	code, invited := strings.CutPrefix(r.Header.Get("Authorization"), "Invite ")
	if !invited {
		id, err := bridge.Normalize(r.FormValue("room"))
		if err != nil {
			return roomState{}, err
		}
		return c.lookUpRoom(r, bridge.Grant{Room: id})
	}
	invite, err := c.meeting.FindInvite(r.Context(), code)
	if err != nil || invite.Expired() {
		return roomState{Exists: err == nil, LinkInvalid: true}, err
	}
	return c.lookUpRoom(r, invite)
}

func (c Config) lookUpRoom(r *http.Request, invite bridge.Grant) (roomState, error) {
	id := invite.Room
	info, err := c.Lookup(r.Context(), id)
	if err != nil {
		return roomState{}, err
	}
	user, account, err := c.meeting.FindAccount(r, id)
	if err != nil {
		return roomState{}, err
	}
	s := roomState{Exists: true, Account: user != "", Password: info.Invited && !invite.Invites() || info.Secured[bridge.Speaker] && info.Secured[bridge.Listener]}
	if key, given := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); given {
		guestKey, err := c.Link(r.Context(), id, bridge.Secret(key))
		if err != nil || info.Public {
			s.LinkInvalid = true
			return s, err
		}
		s.GuestKey = guestKey
	} else if !s.Account && (s.Password || info.Users) {
		return s, nil
	}
	s.Title, s.WaitingRoom = cmp.Or(info.Title, string(id)), info.WaitingRoom && account.Role != bridge.Moderator
	return s, nil
}
