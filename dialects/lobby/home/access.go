package home

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// errNotFound is also the error for another user's object, so that its existence stays hidden.
func errNotFound(what string) error {
	return bridge.Errorf(bridge.NotFound, "there is no such %s", what)
}

// loadOwnRoom is schedule.Service.FindRoom for the room in the request's path, which the user must own.
func (s *Server) loadOwnRoom(ctx context.Context, r *request) (persist.Meeting, error) {
	m, err := s.schedule.FindRoom(ctx, bridge.RoomID(r.PathValue("room")))
	if m.Cancelled || err == nil && !r.user.person().Owns(m) {
		err = errNotFound("room")
	}
	return m, err
}

// loadOwnMeeting returns the meeting in the request's path, which the user must own.
func (s *Server) loadOwnMeeting(ctx context.Context, r *request) (persist.Meeting, error) {
	e, err := s.schedule.Find(ctx, r.PathValue("meeting"), persist.AccountID{})
	if e.Cancelled || err == nil && !r.user.person().Owns(e.Meeting) {
		err = errNotFound("meeting")
	}
	return e.Meeting, err
}

// Identify returns the signed-in user of a request, with the user's name and grant for a room. It returns NotFound unless
// the request has this origin, and the user is the room's owner or an invitee. After the sign-in has expired, the user must
// also attend the room's meeting.
func (s *Server) Identify(r *http.Request, room bridge.RoomID) (_ bridge.UserID, name string, g bridge.Grant, err error) {
	u, err := s.verifySession(r)
	if bridge.CodeOf(err) == bridge.Unauthenticated || s.checkOrigin(r) != nil {
		return "", "", g, errNotFound("session")
	}
	if err == nil {
		g, err = s.findGrant(r.Context(), u, room)
	}
	if err != nil { // an outage must not turn a host into a guest
		return "", "", bridge.Grant{}, err
	}
	if u.expired && bridge.CodeOf(s.probeJoin(r, u, g)) == bridge.WrongSecret { // the join reports any other error
		return "", "", bridge.Grant{}, errNotFound("session")
	}
	return u.User, u.Name, g, nil
}

// FindSignIn returns the grant of a request's sign-in, which admits to no room and may have expired. It returns
// Unauthenticated unless the request has this origin and a sign-in that was not revoked.
func (s *Server) FindSignIn(r *http.Request) (bridge.Grant, error) {
	if s.checkOrigin(r) != nil {
		return bridge.Grant{}, bridge.Errorf(bridge.Unauthenticated, "sign in first")
	}
	u, err := s.verifySession(r)
	if err != nil && bridge.CodeOf(err) != bridge.Unauthenticated { // the first sweep after the outage applies a revocation
		u, err = s.readSession(r)
		u.expired = !time.Now().Before(u.Expires)
	}
	if err != nil {
		return bridge.Grant{}, err
	}
	g := u.Grant("", bridge.NoRole)
	if u.expired {
		g.Expires = u.Issued
	}
	return g, nil
}

// findGrant returns the grant of a room's owner or invitee, or NotFound.
func (s *Server) findGrant(ctx context.Context, u session, room bridge.RoomID) (bridge.Grant, error) {
	m, err := s.schedule.FindRoom(ctx, room)
	if err != nil {
		return bridge.Grant{}, err
	}
	access, err := s.schedule.AccessOf(ctx, u.person(), m)
	if access.Role == bridge.NoRole {
		return bridge.Grant{}, cmp.Or(err, errNotFound("room"))
	}
	g := u.Grant(room, access.Role)
	g.ID, g.Invitee, g.Realm = cmp.Or(access.Grant.ID, g.ID), access.Grant.Invitee, m.Room.Realm()
	g.Owner = access.Owner
	if u.expired {
		g.Expires = u.Issued // in the past by the clocks of all nodes
	}
	return g, nil
}

// isModerator reports whether a user is known to be a room's owner or co-host.
func (s *Server) isModerator(ctx context.Context, u session, room bridge.RoomID) bool {
	g, err := s.findGrant(ctx, u, room)
	return err == nil && g.Role == bridge.Moderator
}

// probeJoin asks the room, which alone knows who attends. It returns WrongSecret if an expired grant no longer admits the
// user. The probe is hidden, because it stands for no new client.
func (s *Server) probeJoin(r *http.Request, u session, g bridge.Grant) error {
	ctx := r.Context()
	if info, err := s.env.Host.Lookup(ctx, g.Room); err == nil && info.Created.IsZero() { // a join would open the room
		if _, err := s.env.Store.Checkpoints().Load(ctx, g.Room); bridge.CodeOf(err) == bridge.NotFound {
			return bridge.Errorf(bridge.WrongSecret, "the meeting has ended")
		}
	}
	return bridge.ProbeJoin(ctx, s.env.Host, bridge.JoinRequest{
		Room: g.Room, Kind: bridge.Service, Dialect: dialectName, User: u.User, Remote: dialects.Remote(r), Grant: g,
	})
}

// requireHost is requireUser for the meeting view. It accepts an expired sign-in whose user attends the room in the path.
func (s *Server) requireHost(e endpoint) endpoint {
	return func(ctx context.Context, r *request) (_ any, err error) {
		if r.user, err = s.verifySession(r.Request); err != nil {
			return nil, err
		}
		if r.user.expired {
			g, err := s.findGrant(ctx, r.user, bridge.RoomID(r.PathValue("room")))
			if err != nil || s.probeJoin(r.Request, r.user, g) != nil {
				return nil, errExpired()
			}
		}
		return e(ctx, r)
	}
}
