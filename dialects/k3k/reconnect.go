package k3k

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// The web frontend reconnects with its resumption token and without the password. It gives up after
// wrong_room_password, bad_request, 403 or 404 (PROTOCOL.md 5.2).

// findReturningGuest returns the record of a guest's resumption token for the room in the request's path, or nil.
func (srv *server) findReturningGuest(r *request, token string) (*resumptionRecord, error) {
	if !isToken(token) {
		return nil, nil
	}
	was, err := srv.loadPresented(r.ctx(), token)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return nil, err
	}
	isGuest := err == nil && was.User == "" && was.Caller == bridge.NoRole
	if !isGuest || !strings.EqualFold(RoomUUID(was.Room), r.PathValue("room")) {
		return nil, nil
	}
	return was, nil
}

// findInviteCode returns the code of the room's invite that yields a grant. The invite may no longer be valid.
func (srv *server) findInviteCode(ctx context.Context, room bridge.RoomID, grant bridge.GrantID) (persist.InviteCode, error) {
	const pageSize = 100
	for offset := 0; ; offset += pageSize {
		page, _, err := srv.env.Schedule().Invites().List(ctx, room, offset, pageSize)
		if err != nil || len(page) == 0 {
			return persist.InviteCode{}, cmp.Or(err, errNoInvite())
		}
		for _, i := range page {
			if i.Grant().ID == grant {
				return i.Code, nil
			}
		}
	}
}

// hasPasswordOf reports whether the record, which may be nil, has a password that is still valid. A room that is not
// stored checks it at the join. The password of a token by name may never have been checked.
func (r *resumptionRecord) hasPasswordOf(at roomRef) bool {
	if r == nil || r.ByName {
		return false
	}
	return at.stored == nil || bridge.EqualSecrets(at.stored.Spec.Secrets[bridge.Speaker], bridge.Secret(r.Secret))
}

// resumeByName issues a ticket for the named room of a token. The invite code would find the room only while it runs.
func (srv *server) resumeByName(r *request, was *resumptionRecord, password string, q startFields) (reply, error) {
	if err := srv.reopenNamedRoom(r, was); err != nil && !was.Last.Moved {
		return reply{}, err
	}
	c := ticketClaims{Room: was.Room, ByName: true, Secret: cmp.Or(password, was.Secret)}
	t, err := srv.admitTicket(r, c, q)
	if e, ok := errors.AsType[*restError](err); ok && e.status == http.StatusUnauthorized && c.Secret != password {
		c.Secret = "" // the room may no longer have a password
		t, err = srv.admitTicket(r, c, q)
	}
	return reply{body: t}, err
}

// reopenNamedRoom creates a guests' room again that has ended with its node. Any other room is left to its creator.
func (srv *server) reopenNamedRoom(r *request, was *resumptionRecord) error {
	_, err := srv.env.Host.Lookup(r.ctx(), was.Room)
	switch {
	case bridge.CodeOf(err) != bridge.NotFound || !was.Unfinished:
		return err
	case srv.cfg.Create && was.Last.Realm == bridge.GuestRealm:
		return srv.createNamedRoom(r, was.Room, string(was.Room), was.Secret)
	}
	return bridge.Errorf(bridge.Unavailable, "the room has not been reopened yet; try again")
}
