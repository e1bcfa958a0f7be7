package home

import (
	"context"
	"net/http"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// errNotFound is also the error for another user's object, so that its existence stays hidden.
func errNotFound(what string) error {
	return bridge.Errorf(bridge.NotFound, "there is no such %s", what)
}

// owns reports whether the user has created a meeting's room or, as asn defines it, is its organizer.
func (u *session) owns(m persist.Meeting) bool {
	return m.Room.Creator == u.account() || u.hasMail(m.Organizer.Mail)
}

// findRoom returns a stored room inside its meeting. If it has no meeting, only Room is set.
func (s *Server) findRoom(ctx context.Context, id bridge.RoomID) (persist.Meeting, error) {
	e, err := s.env.Store.Meetings().OfRoom(ctx, id, persist.AccountID{})
	if bridge.CodeOf(err) == bridge.NotFound {
		e.Room, err = s.env.Store.Rooms().Get(ctx, id)
	}
	if e.Cancelled {
		err = errNotFound("room")
	}
	return e.Meeting, err
}

// loadOwnRoom is findRoom for the room in the request's path, which the user must own.
func (s *Server) loadOwnRoom(ctx context.Context, r *request) (persist.Meeting, error) {
	m, err := s.findRoom(ctx, bridge.RoomID(r.PathValue("room")))
	if err == nil && !r.user.owns(m) {
		err = errNotFound("room")
	}
	return m, err
}

// loadOwnMeeting returns the meeting in the request's path, which the user must own.
func (s *Server) loadOwnMeeting(ctx context.Context, r *request) (persist.Meeting, error) {
	var id persist.MeetingID
	if id.UnmarshalText([]byte(r.PathValue("meeting"))) != nil {
		return persist.Meeting{}, errNotFound("meeting")
	}
	e, err := s.env.Store.Meetings().Get(ctx, id, persist.AccountID{})
	if err == nil && (!r.user.owns(e.Meeting) || e.Cancelled || !e.Series.IsZero()) {
		err = errNotFound("meeting")
	}
	return e.Meeting, err
}

// Identify returns the signed-in user of a request, with the user's name and grant for a room. It returns NotFound unless
// the request has this origin, and the user is the room's owner or an invitee.
func (s *Server) Identify(r *http.Request, room bridge.RoomID) (_ bridge.UserID, name string, g bridge.Grant, err error) {
	u, err := s.authenticate(r)
	if bridge.CodeOf(err) == bridge.Unauthenticated || s.checkOrigin(r) != nil {
		return "", "", g, errNotFound("session")
	}
	if err != nil { // an outage must not turn a host into a guest
		return "", "", g, err
	}
	m, err := s.findRoom(r.Context(), room)
	if err != nil {
		return "", "", g, err
	}
	g = u.Grant(room, bridge.Moderator)
	if g.Realm = m.Room.Realm(); u.owns(m) {
		return u.User, u.Name, g, nil
	}
	for _, a := range m.Attendees {
		if (a.Account == u.account() || u.hasMail(a.Mail)) && s.env.Revocations.CheckGrant(r.Context(), a.Grant(m)) == nil {
			g.ID, g.Role = a.InvitationTo(m).ID, max(a.Role, bridge.Speaker)
			return u.User, u.Name, g, nil
		}
	}
	return "", "", bridge.Grant{}, errNotFound("room")
}
