package k3k

import (
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// inviteScheme is the authorization scheme with which a guest presents an invite code (PROTOCOL.md 4.5).
const inviteScheme = "InviteCode"

// authorization returns the credential of a request's Authorization header, and whether it has the given scheme.
func authorization(r *http.Request, scheme string) (credential string, ok bool) {
	given, credential, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(given, scheme) {
		return "", false
	}
	return strings.TrimSpace(credential), true
}

// visibleRoom returns the room in the request's path to its owner, an invitee, or a guest with an invite code.
// A bad code never gets 401, because the web client would then log out and reload in a loop.
func (srv *server) visibleRoom(r *request) (bridge.Info, error) {
	text, guest := authorization(r.Request, inviteScheme)
	if !guest {
		var err error
		if r.me, err = srv.authenticate(r.Request); err != nil {
			return bridge.Info{}, err
		}
		room, err := srv.loadRoom(r, true)
		return room.Spec.Info(), err
	}
	var code persist.InviteCode
	if code.UnmarshalText([]byte(text)) != nil {
		return bridge.Info{}, bridge.Errorf(bridge.NotFound, "there is no such invite")
	}
	i, err := srv.checkInvite(r, code, returnFields{}, srv.cfg.ExpiredInvites)
	if err != nil {
		return bridge.Info{}, err
	}
	if !strings.EqualFold(RoomUUID(i.Room), r.PathValue("room")) {
		return bridge.Info{}, bridge.Errorf(bridge.Forbidden, "the invite is for another room")
	}
	stored, err := srv.env.Schedule().Rooms().Get(r.ctx(), i.Room)
	if bridge.CodeOf(err) == bridge.NotFound {
		return srv.env.Host.Lookup(r.ctx(), i.Room)
	}
	return stored.Spec.Info(), err
}

// roomTariff handles GET rooms/{id}/tariff.
func (srv *server) roomTariff(r *request) (reply, error) {
	room, err := srv.visibleRoom(r)
	return reply{body: srv.tariff(room)}, err
}

// roomEvent handles GET rooms/{id}/event. The web client shows the title before the join.
func (srv *server) roomEvent(r *request) (reply, error) {
	room, err := srv.visibleRoom(r)
	if err != nil {
		return reply{}, err
	}
	event, err := srv.meetingOf(r.ctx(), room.ID)
	if err == nil && event == nil {
		err = bridge.Errorf(bridge.NotFound, "the room belongs to no event")
	}
	return reply{body: event}, err
}
