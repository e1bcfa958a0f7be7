package k3k

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
	"dragoman/dialects"
)

// dialInFields are the dial-in fields of an event's room. Each version of the web client reads one of the two forms
// (PROTOCOL.md 4.4).
type dialInFields struct {
	Tel      string  `json:"sip_tel,omitempty"`
	SIPID    string  `json:"sip_id,omitempty"`
	Password string  `json:"sip_password,omitempty"`
	CallIn   *callIn `json:"call_in,omitempty"`
}

type callIn struct {
	Tel      string `json:"tel"`
	ID       string `json:"id"`
	Password string `json:"password"`
}

// dialInFieldsOf converts the result of a lookup; NotFound yields empty fields. CallIn is nil unless the operator has
// configured a telephone number.
func (srv *server) dialInFieldsOf(n persist.DialIn, err error) (f dialInFields, _ error) {
	if bridge.CodeOf(err) == bridge.NotFound {
		return f, nil
	}
	f = dialInFields{Tel: srv.env.Telephone, SIPID: n.ID, Password: string(n.PIN)}
	if f.Tel != "" {
		f.CallIn = &callIn{f.Tel, f.SIPID, f.Password}
	}
	return f, err
}

// loadDialIn returns the number of a room: with the room's PIN for its owner, and with a personal one for an invitee.
func (srv *server) loadDialIn(r *request, room persist.StoredRoom) (persist.DialIn, error) {
	n, err := srv.env.Schedule().PINs.OfRoom(r.ctx(), room.Spec.ID)
	if err != nil || room.Creator == r.me.ID {
		return n, err
	}
	access, err := srv.findAccess(r.ctx(), r.me, room.Spec.ID)
	if access.Owner {
		return n, nil
	}
	if err != nil || access.Role == bridge.NoRole {
		return persist.DialIn{}, cmp.Or(err, errNotInvited())
	}
	return srv.env.Schedule().PINs.OfInvitee(r.ctx(), persist.PersonalPIN{Number: n, Invitee: access.Grant, Organizer: room.Creator}, r.me.ID)
}

// sipDoc is the REST resource of a room's dial-in number (PROTOCOL.md 4.5).
type sipDoc struct {
	Room     bridge.RoomID `json:"room"`
	ID       string        `json:"sip_id"`
	Password string        `json:"password"`
	Lobby    bool          `json:"lobby"`
}

func sipDocOf(n persist.DialIn) sipDoc { return sipDoc{n.Room, n.ID, string(n.PIN), n.Lobby} }

func (srv *server) getDialIn(r *request) (reply, error) {
	room, err := srv.loadRoom(r, true)
	if err != nil {
		return reply{}, err
	}
	n, err := srv.loadDialIn(r, room)
	return reply{body: sipDocOf(n)}, err
}

func (srv *server) putDialIn(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Password *string `json:"password"`
		Lobby    *bool   `json:"lobby"`
	}](r)
	switch {
	case err != nil:
		return reply{}, err
	case q.Password == nil && q.Lobby == nil:
		return reply{}, &invalidField{"", "value_required", "give password, lobby or both"}
	case q.Password != nil && !persist.IsDialInNumber(*q.Password):
		return reply{}, &invalidField{"password", "invalid_value", "the password must have ten digits"}
	}
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return reply{}, err
	}
	change := pins.Change{Room: room.Spec.ID, Lobby: q.Lobby, Issuer: r.me.ID}
	if q.Password != nil {
		change.PIN = bridge.Secret(*q.Password)
	}
	n, created, err := srv.env.Schedule().PINs.Put(r.ctx(), change)
	if created {
		return reply{status: http.StatusCreated, body: sipDocOf(n)}, err
	}
	return reply{body: sipDocOf(n)}, err
}

func (srv *server) deleteDialIn(r *request) (reply, error) {
	room, err := srv.loadRoom(r, false)
	if err == nil {
		err = srv.env.Schedule().PINs.Delete(r.ctx(), room.Spec.ID)
	}
	return noContent(), err
}

// gatewayRole is the realm role of OpenTalk's SIP gateway.
const gatewayRole = "opentalk-call-in"

// authorizeGateway checks that a request comes from a SIP gateway. It has a client-credentials token and no account.
func (srv *server) authorizeGateway(r *request) error {
	token := bearer(r.Request)
	if token == "" {
		return &tokenError{"invalid_request"}
	}
	grant, err := srv.env.Login.ByAccessToken(r.ctx(), bridge.Secret(token))
	switch code := bridge.CodeOf(err); {
	case code == bridge.Unauthenticated || code == bridge.BadRequest:
		srv.logRefusedToken(r.Request, err)
		return &tokenError{"invalid_token"}
	case err != nil:
		return err
	case !slices.Contains(grant.Roles, gatewayRole):
		return errDenied
	}
	return nil
}

// startCallIn handles POST services/call_in/start, by which a gateway joins for a caller (PROTOCOL.md 4.5).
func (srv *server) startCallIn(r *request) (reply, error) {
	if err := srv.authorizeGateway(r); err != nil {
		return reply{}, err
	}
	q, err := decodeBody[struct {
		ID  string `json:"id"`
		PIN string `json:"pin"`
	}](r)
	if err != nil {
		return reply{}, err
	}
	pin := bridge.Secret(q.PIN)
	caller, err := srv.env.Schedule().PINs.Identify(r.ctx(), q.ID, pin)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return reply{}, err
	}
	if srv.env.VerifyPIN(r.ctx(), Name, netip.Addr{}, q.ID, pin, err == nil) != nil {
		return reply{}, &restError{http.StatusBadRequest, "invalid_credentials", "the ID or the PIN is wrong"}
	}
	room, err := srv.env.Host.Lookup(r.ctx(), caller.Grant.Room)
	if err != nil {
		return reply{}, err
	}
	role, err := dialects.CallerRole(room)
	if err = cmp.Or(err, caller.Grant.CheckRoom(room)); err == nil {
		err = srv.tickets.Take(bridge.Creator{Remote: dialects.Remote(r.Request)})
	}
	if err != nil {
		return reply{}, err
	}
	t, err := srv.issueTicket(r.ctx(), ticketClaims{Room: room.ID, User: caller.User, Issued: r.at, Caller: role, Grant: caller.Grant}, nil)
	return reply{body: t}, err
}

// asCaller turns a gateway's join request into that of its caller. The gateway names the caller by its number, and
// does not pass on the notice of a recording.
func (h *connHandler) asCaller(req *bridge.JoinRequest) {
	req.Kind, req.Grant.Kind, req.Grant.Role = bridge.Phone, bridge.GrantPIN, h.claims.Caller
	req.Shows &^= bridge.ShowsRecording
	number := ""
	if dialects.LastDigits(req.Name) != "" {
		number, req.Name = req.Name, dialects.CallerName(req.Name)
	}
	h.server.env.IDs.SetCallerKey(req, number)
}
