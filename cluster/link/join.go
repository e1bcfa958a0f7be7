package link

import "dragoman/bridge"

// JoinRequest is the wire form of a bridge.JoinRequest. It repeats the grant in the fields that nodes of older versions
// send and read.
type JoinRequest struct {
	bridge.JoinRequest
	AtMost       bridge.Role
	Add, Without bridge.Permissions

	Invited, Authorized, Private, PassesLock bool
}

// NewJoin returns the message for a request. An older owner cannot recognize a returning person, so it does not receive
// an expired grant.
func NewJoin(req bridge.JoinRequest) Join {
	g := req.Grant
	if g.Expired() {
		g = bridge.Grant{Private: g.Private, Without: g.Without}
	}
	return Join{Request: JoinRequest{
		JoinRequest: req, AtMost: g.Role, Add: g.Add, Without: g.Without,
		Invited: g.Invites(), Authorized: g.ReplacesPassword(), Private: g.Private, PassesLock: g.PassesLock(),
	}}
}

// JoinRequest returns the request, with a grant also if a node of an older version has sent it.
func (j Join) JoinRequest() bridge.JoinRequest {
	w, req := j.Request, j.Request.JoinRequest
	if req.Grant != (bridge.Grant{}) {
		return req
	}
	req.Grant = bridge.Grant{Role: w.AtMost, Add: w.Add, Without: w.Without, Private: w.Private}
	switch {
	case w.Authorized && w.PassesLock:
		req.Grant.Kind = bridge.GrantLink
	case w.Authorized:
		req.Grant.Kind = bridge.GrantServer
	case w.Invited:
		req.Grant.Kind = bridge.GrantInvitation
	}
	return req
}
