package k3k

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/persist"
)

// inviteDoc is the REST resource of an invite (PROTOCOL.md 4.5).
type inviteDoc struct {
	Code       persist.InviteCode `json:"invite_code"`
	Created    stamp              `json:"created"`
	CreatedBy  publicProfile      `json:"created_by"`
	Updated    stamp              `json:"updated"`
	UpdatedBy  publicProfile      `json:"updated_by"`
	Room       bridge.RoomID      `json:"room_id"`
	Active     bool               `json:"active"`
	Expiration *stamp             `json:"expiration"`
}

func (srv *server) inviteDoc(r *request, i persist.Invite) (inviteDoc, error) {
	creator, err := srv.profileOf(r.ctx(), i.Creator)
	if err != nil {
		return inviteDoc{}, err
	}
	updater, err := srv.profileOf(r.ctx(), i.UpdatedBy)
	return inviteDoc{i.Code, stamp(i.Created), creator, stamp(i.Updated), updater, i.Room, srv.env.Schedule().Links.IsActive(r.ctx(), i), stampOrNil(i.Expires)}, err
}

// expiration is the request body that sets the expiry of an invite.
type expiration struct {
	Expiration optional[stamp] `json:"expiration"`
}

func (e expiration) at() time.Time {
	if e.Expiration.v == nil {
		return time.Time{}
	}
	return time.Time(*e.Expiration.v)
}

func (srv *server) createInvite(r *request) (reply, error) {
	q, err := decodeBody[expiration](r)
	if err != nil {
		return reply{}, err
	}
	room, err := srv.loadRoom(r, true)
	if err != nil {
		return reply{}, err
	}
	if err := srv.checkInviter(r, room.Spec.ID); err != nil {
		return reply{}, err
	}
	i, err := srv.env.Schedule().CreateInvite(r.ctx(), srv.actor(r), room.Spec.ID, q.at())
	if err != nil {
		return reply{}, err
	}
	doc, err := srv.inviteDoc(r, i)
	return reply{body: doc}, err
}

// checkInviter allows only the owner, and a co-host who is not banned. The new invite would admit that user under any name.
func (srv *server) checkInviter(r *request, room bridge.RoomID) error {
	rights, err := srv.findAccess(r.ctx(), r.me, room)
	if err != nil || rights.Owner {
		return err
	}
	if rights.Role != bridge.Moderator {
		return errDenied
	}
	running, err := access.ReadBans(r.ctx(), srv.env.Host, room) // the store may not have the latest ban yet
	if bridge.IgnoreGone(err) != nil {
		return err
	}
	isOwnBan := func(b bridge.BanRecord) bool { return b.Account == r.me.User }
	stored, err := srv.env.Store.Checkpoints().Read(r.ctx(), room)
	if err == nil && (stored.HasBanned(r.me.User) || slices.ContainsFunc(running, isOwnBan)) {
		return errDenied
	}
	return err
}

func (srv *server) listInvites(r *request) (reply, error) {
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return reply{}, err
	}
	page, per, err := queryPage(r)
	if err != nil {
		return reply{}, err
	}
	invites, n, err := srv.env.Schedule().Invites().List(r.ctx(), room.Spec.ID, (page-1)*per, per)
	if err != nil {
		return reply{}, err
	}
	all := []inviteDoc{}
	for _, i := range invites {
		doc, err := srv.inviteDoc(r, i)
		if err != nil {
			return reply{}, err
		}
		all = append(all, doc)
	}
	return reply{body: all, header: pageLinks(r, page, max(1, (n+per-1)/per))}, nil
}

// loadInvite returns the invite in the request's path. The user must be the creator of its room.
func (srv *server) loadInvite(r *request) (persist.Invite, error) {
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return persist.Invite{}, err
	}
	var code persist.InviteCode
	if code.UnmarshalText([]byte(r.PathValue("code"))) != nil {
		return persist.Invite{}, bridge.Errorf(bridge.NotFound, "there is no such invite")
	}
	i, err := srv.env.Schedule().Invites().Get(r.ctx(), code)
	if err == nil && i.Room != room.Spec.ID {
		err = bridge.Errorf(bridge.NotFound, "there is no such invite")
	}
	return i, err
}

func (srv *server) getInvite(r *request) (reply, error) {
	i, err := srv.loadInvite(r)
	if err != nil {
		return reply{}, err
	}
	doc, err := srv.inviteDoc(r, i)
	return reply{body: doc}, err
}

func (srv *server) changeInvite(r *request) (reply, error) {
	q, err := decodeBody[expiration](r)
	if err != nil {
		return reply{}, err
	}
	i, err := srv.loadInvite(r)
	if err != nil {
		return reply{}, err
	}
	i, err = srv.env.Schedule().SetExpiry(r.ctx(), srv.actor(r), i, q.at())
	if err != nil {
		return reply{}, err
	}
	doc, err := srv.inviteDoc(r, i)
	return reply{body: doc}, err
}

// deleteInvite revokes an invite, but keeps its record.
func (srv *server) deleteInvite(r *request) (reply, error) {
	i, err := srv.loadInvite(r)
	if err != nil {
		return reply{}, err
	}
	return noContent(), srv.env.Schedule().Links.RevokeInvite(r.ctx(), i.Code, r.me.ID)
}
