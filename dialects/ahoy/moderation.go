package ahoy

import (
	"context"
	"encoding/json"

	"dragoman/bridge"
)

// kick handles CONFERENCE_KICK_request (PROTOCOL.md 4.7). Kicking a screen only ends that stream
// (PROTOCOL.md 10.4).
func (ms *membership) kick(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[kickBody](m)
	if err != nil {
		return result{}, err
	}
	target := ms.findMember(q.MemberID)
	switch {
	case q.MemberID == "":
		return result{}, bridge.Errorf(bridge.BadRequest, "memberID is missing")
	case !ms.me.info().Can.Has(bridge.Kicking):
		return result{}, bridge.Errorf(bridge.Forbidden, "only moderators may kick members")
	case target == nil:
		return result{}, bridge.Errorf(bridge.NotFound, "there is no such member")
	case target.isExtra():
		return result{}, ms.session.Do(ctx, bridge.Unpublish{ID: target.stream.id})
	}
	return result{}, ms.session.Do(ctx, bridge.Kick{Target: target.info().ID})
}

// lock handles CONFERENCE_LOCK_request (PROTOCOL.md 4.10).
func (ms *membership) lock(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[lockBody](m)
	if err != nil {
		return result{}, err
	}
	on := bool(q.Lock)
	if err := ms.session.Do(ctx, bridge.Lock{On: on}); err != nil || on != ms.room.Locked {
		return result{}, err
	}
	// The room sends no event because nothing has changed, but the web client updates its button only on the
	// indication.
	return result{then: func(context.Context) error { return ms.sendLocked(on) }}, nil
}

// describe handles CONFERENCE_DESCRIPTION_request (PROTOCOL.md 4.9).
func (ms *membership) describe(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[describeBody](m)
	if err != nil {
		return result{}, err
	}
	about := ""
	if err := json.Unmarshal(q.Description, &about); err != nil {
		return result{}, &bridge.Error{Code: bridge.BadRequest, Msg: "description is missing", Err: err}
	}
	if err := ms.session.Do(ctx, bridge.Describe{About: &about}); err != nil || about != ms.room.About {
		return result{}, err
	}
	return result{then: func(context.Context) error { return ms.sendDescription(about) }}, nil
}

// destroy handles CONFERENCE_DESTROY_request (PROTOCOL.md 4.11).
func (ms *membership) destroy(ctx context.Context, _ message) (result, error) {
	return result{}, ms.session.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd})
}
