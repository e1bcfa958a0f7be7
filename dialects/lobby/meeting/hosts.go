package meeting

import (
	"context"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
)

func isAccessChange(e bridge.Event) bool {
	data, ok := e.(bridge.Data)
	return ok && data.Topic == bridge.TopicAccess && data.From.IsZero()
}

// rejoinAsCoHost replaces the session of a guest whose account has become a co-host. The new session has the account's
// grant, so it ends with the sign-in or the invitation. After a failure, the client stays a guest.
func (ms *membership) rejoinAsCoHost(ctx context.Context) error {
	if !ms.self.AsGuest {
		return nil
	}
	h, room := ms.handler, ms.session.MainRoom()
	brief, cancel := context.WithTimeout(h.conn.Request.Context(), storeTimeout)
	defer cancel()
	user, grant, err := h.server.FindAccount(h.conn.Request.WithContext(brief), room)
	if err == nil && grant.Role != bridge.Moderator {
		return nil
	}
	var next *bridge.Session
	if err == nil {
		next, err = h.joinByAccount(ctx, bridge.JoinRequest{
			Room: room, ID: ms.self.ID, User: user, Name: ms.self.Name, Dialect: Name, Shows: shows, Key: h.key, Grant: grant,
		})
	}
	if err != nil {
		h.conn.Log.Warn("could not apply a change of co-hosts; a new co-host must reload the page", "err", err)
		return nil
	}
	_ = h.conn.Leave(ctx, ms.session, bridge.ByMove) // closes the peers; the room has already replaced the member
	ms.session, ms.uplinks, ms.down = next, [2]*uplink{}, downlink{}
	return ms.load(ctx, next.At, false)
}

// setWaiting chooses which participants wait in this meeting. The address comes first, because disabling the waiting
// room admits the guests at an open one.
func (ms *membership) setWaiting(ctx context.Context, q request) error {
	if q.Waits.RefusesUninvited() {
		return bridge.Errorf(bridge.BadRequest, "cannot close the address in a meeting: lock the room, or edit it under My meetings").
			WithReason("refusal.closeAddress")
	}
	next := bridge.Spec{Invited: ms.room.Invited}
	if err := q.Waits.ApplyTo(&next); err != nil {
		return err
	}
	err := ms.session.Do(ctx, bridge.OpenAddress{On: next.OpenAddress})
	if err != nil {
		return err
	}
	return ms.session.Do(ctx, bridge.SetWaitingRoom{On: next.WaitingRoom})
}

// describeWaiting returns roomDoc.Waits.
func describeWaiting(room bridge.Info) schedule.Waiting {
	if !room.Invited || room.Realm == bridge.TokenRealm {
		return ""
	}
	return schedule.WaitingOf(room)
}

// describeSelf returns the client's participant, with the actions that need more than a permission.
func (ms *membership) describeSelf() selfDoc {
	d := selfOf(ms.self)
	d.Can["record"] = ms.self.Can.Has(bridge.Managing) && (ms.session.Proven() || ms.handler.conn.Env.Dev)
	d.Can["bans"] = ms.checkBanAccess("list bans") == nil
	d.Can["muteRemote"] = ms.session.Proven()
	if _, err := ms.authorizeLive(); err == nil {
		d.Can["live"] = true
	}
	if ms.nameFixed {
		d.Can["rename"] = false
	}
	return d
}
