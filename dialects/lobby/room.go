package lobby

import (
	"cmp"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/lobby/meeting"
)

// roomState is the information that the page needs before it joins a room.
type roomState struct {
	Exists      bool `json:"exists"`
	Password    bool `json:"password"`              // joining needs a password, an invitation code or a link
	LinkInvalid bool `json:"link_invalid"`          // the request has a key that is unknown, revoked or expired
	NeedsLink   bool `json:"needs_link,omitempty"`  // the room requires an invitation, and the visitor has none
	NoPassword  bool `json:"no_password,omitempty"` // there is no password or code that the visitor could enter
	Refused     bool `json:"refused,omitempty"`     // the visitor has only the address, and knocking is off

	// The link that a visitor passes on is Address, or else Room, or else the visitor's own.
	Address      string        `json:"address,omitempty"`       // an invitation code; see mayLearnAddress
	Room         bridge.RoomID `json:"room,omitempty"`          // for an account or a personal link
	InviteesOnly bool          `json:"invitees_only,omitempty"` // that link admits no guest

	// The other fields are set only for a visitor who may join without further credentials.
	Title       string        `json:"title,omitempty"`
	WaitingRoom bool          `json:"waiting_room,omitempty"`
	GuestKey    string        `json:"guest_key,omitempty"` // for the holder of a moderator link
	Account     bool          `json:"account,omitempty"`   // the visitor's account admits to the room
	Meeting     meeting.State `json:"meeting,omitzero"`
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

func (c Config) lookUpRequest(r *http.Request) (s roomState, err error) {
	name, invited := strings.CutPrefix(r.Header.Get("Authorization"), "Invite ")
	if invited {
		s, err = c.lookUpInvite(r, name)
	} else {
		var id bridge.RoomID
		if id, err = c.meeting.Env.ParseName(r.Context(), r.FormValue("room")); err != nil {
			return s, err
		}
		name = string(id)
		s, err = c.lookUpRoom(r, bridge.Grant{Room: id})
	}
	if !s.Exists && bridge.CodeOf(err) == bridge.NotFound {
		s.Title, s.Meeting = c.meeting.FindCancelled(r.Context(), name)
	}
	return s, err
}

func (c Config) lookUpInvite(r *http.Request, code string) (roomState, error) {
	invite, err := c.meeting.FindInvite(r.Context(), code)
	isAddress := invite.Waits
	if err == nil && (isAddress || !invite.Expired()) {
		return c.lookUpRoom(r, invite)
	}
	if invite.Room != "" { // a calendar may still have a replaced address or link
		if user, _, _ := c.meeting.FindAccount(r, invite.Room); user != "" {
			return roomState{Exists: true, LinkInvalid: true, Account: true, Room: invite.Room}, nil
		}
	}
	s := roomState{Exists: err == nil, LinkInvalid: true}
	if s.Exists { // its holder may be returning to the meeting
		info, missing := c.Lookup(r.Context(), invite.Room)
		s.NoPassword = missing == nil && !hasPassword(info)
	}
	return s, err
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
	key, hasKey := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	admitted := hasKey || user != ""
	s := describeAccess(info, invite, admitted)
	s.Account = user != ""
	if hasKey {
		guestKey, err := c.Link(r.Context(), id, bridge.Secret(key))
		if err != nil || info.Public {
			s.LinkInvalid = true
			return s, err
		}
		s.GuestKey = guestKey
	}
	if s.NeedsLink {
		return s, nil
	}
	state, address := c.meeting.Describe(r.Context(), info)
	s.setAddress(info, invite, account, address)
	if admitted || !s.Password && !info.Users {
		s.Title, s.Meeting = cmp.Or(info.Title, string(id)), state
		s.WaitingRoom = mustWait(info, cmp.Or(account, invite))
	}
	return s, nil
}

// describeAccess returns the credentials that a visitor lacks. An admitted visitor has a link's key or an account.
func describeAccess(room bridge.Info, invite bridge.Grant, admitted bool) roomState {
	uninvited := room.Invited && !invite.Invites()
	s := roomState{Exists: true, NeedsLink: uninvited && !admitted, Refused: invite.Expired() && !admitted}
	s.Password = uninvited || room.Secured[bridge.Speaker] && room.Secured[bridge.Listener]
	s.NoPassword = !s.NeedsLink && !hasPassword(room)
	return s
}

// hasPassword ignores the moderator password of a room that requires an invitation, because no user knows it.
func hasPassword(room bridge.Info) bool {
	return room.Secured[bridge.Speaker] || room.Secured[bridge.Listener] || room.Secured[bridge.Moderator] && !room.Invited
}

func mustWait(room bridge.Info, g bridge.Grant) bool {
	return g.Role != bridge.Moderator && (room.WaitingRoom || room.Invited && g.Waits && !room.OpenAddress)
}

func (s *roomState) setAddress(room bridge.Info, invite, account bridge.Grant, address persist.Invite) {
	if s.Account || invite.Invitee != "" {
		s.Room, s.InviteesOnly = room.ID, room.Invited
	}
	if address.Active && mayLearnAddress(room, invite, account) {
		s.Address, s.InviteesOnly = address.Code.String(), address.Grant().Expired()
	}
}

// mayLearnAddress reports whether a visitor gets the meeting's address, which outlasts a link and an invitation. A guest
// gets it only by having it, or if the room's name admits too. A signed-in invitee gets it while its guests must wait.
func mayLearnAddress(room bridge.Info, invite, account bridge.Grant) bool {
	if !room.Invited || invite.Waits || account.Role == bridge.Moderator {
		return true
	}
	return account.Role != bridge.NoRole && mustWait(room, bridge.Grant{Waits: true})
}
