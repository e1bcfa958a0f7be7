package k3k

import (
	"cmp"
	"context"

	"dragoman/bridge"
)

// Dragoman's extensions of the protocol for its lobby page (PROTOCOL.md 4.5, 10).

// namedStart is the response to POST names/start.
type namedStart struct {
	startResponse
	Room   string       `json:"room_id"`
	Invite string       `json:"invite_code,omitempty"` // absent for an unlisted room, which the code would not find
	TURN   []turnServer `json:"turn"`
}

// startByName handles POST names/start. Unlike a derived invite code, a name also finds a room that is unlisted or not
// running. The request never creates a room, and the room checks the password as it does for any other dialect.
func (srv *server) startByName(r *request) (reply, error) {
	q, err := decodeBody[struct {
		startFields
		Name     string `json:"name"`
		Password string `json:"password"`
	}](r)
	if err != nil {
		return reply{}, err
	}
	id, err := srv.env.ParseName(r.ctx(), q.Name)
	if err != nil {
		return reply{}, err
	}
	if len(q.Password) > longestTitle {
		return reply{}, &invalidField{"password", "invalid_length", "the password is too long"}
	}
	turn, err := srv.awaitReturn(r, RoomUUID(id), q.Resumption)
	if err != nil {
		return reply{}, err
	}
	defer turn.End()
	room, err := srv.env.Host.Lookup(r.ctx(), id)
	if err != nil {
		return reply{}, err
	}
	out := namedStart{Room: RoomUUID(id), TURN: srv.turnServers(false)}
	if !room.Unlisted {
		out.Invite = InviteUUID(id)
	}
	if out.startResponse, err = srv.admitTicket(r, ticketClaims{Room: id, ByName: true, Secret: q.Password}, q.startFields); err != nil {
		return reply{}, err
	}
	return reply{body: out}, nil
}

// roomInfoDoc is the payload of room_info.
type roomInfoDoc struct {
	Title       string `json:"title"`
	Locked      bool   `json:"locked"`
	WaitingRoom bool   `json:"waiting_room"`
	Consent     string `json:"consent"`               // the room's rule: ask or notice
	OwnConsent  string `json:"own_consent,omitempty"` // the participant's answer: yes or no
}

func roomInfoOf(i bridge.Info, own bridge.Consent) roomInfoDoc {
	answer := map[bridge.Consent]string{bridge.ConsentYes: "yes", bridge.ConsentNo: "no"}[own]
	return roomInfoDoc{i.Title, i.Locked, i.WaitingRoom, cmp.Or(i.Consent, bridge.ConsentNotice), answer}
}

// sendRoomInfo sends room_info to a client that has requested it, unless the client already has these values.
func (ms *membership) sendRoomInfo() error {
	info := roomInfoOf(ms.room, ms.me.info().Consent)
	if !ms.handler.wantsRoomInfo || info == ms.sentInfo {
		return nil
	}
	ms.sentInfo = info
	return ms.handler.send(nsModeration, "room_info", info)
}

// kickedDoc is the payload of kicked for a client that has requested room_info.
type kickedDoc struct {
	Reason string `json:"reason"`
}

// callInDoc is the payload of call_in_info.
type callInDoc struct {
	CallIn   *callIn `json:"call_in"`            // nil if the room cannot be dialled
	Unproven bool    `json:"unproven,omitempty"` // the moderator may not read PINs
}

// sendCallIn handles get_call_in. The PIN replaces the room's password, so only proven moderators get it.
func (ms *membership) sendCallIn(ctx context.Context, _ noFields) error {
	var f dialInFields
	if srv := ms.handler.server; srv.env.Telephone != "" {
		var err error
		if f, err = srv.dialInFieldsOf(srv.env.Schedule().PINs.OfModerator(ctx, ms.session)); err != nil {
			return err
		}
	}
	unproven := ms.handler.wantsRoomInfo && ms.handler.server.env.Telephone != "" && !ms.session.Proven()
	return ms.handler.send(nsModeration, "call_in_info", callInDoc{f.CallIn, unproven})
}
