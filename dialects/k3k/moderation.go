package k3k

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
)

// moderationActions maps the actions of the moderation namespace to their handlers. Actions from clients that are
// not moderators are ignored (PROTOCOL.md 10).
var moderationActions = map[string]handler{
	"kick":                 moderatorOnly((*membership).kick),
	"ban":                  moderatorOnly((*membership).ban),
	"accept":               moderatorOnly((*membership).accept),
	"enable_waiting_room":  moderatorOnly(runCommand(bridge.SetWaitingRoom{On: true})),
	"disable_waiting_room": moderatorOnly(runCommand(bridge.SetWaitingRoom{})),
	"enable_raise_hands":   moderatorOnly(runCommand(bridge.AllowHands{On: true})),
	"disable_raise_hands":  moderatorOnly(runCommand(bridge.AllowHands{})),
	"reset_raised_hands":   moderatorOnly((*membership).resetHands),
	"lock_room":            moderatorOnly(runCommand(bridge.Lock{On: true})),
	"unlock_room":          moderatorOnly(runCommand(bridge.Lock{})),
	"get_call_in":          moderatorOnly((*membership).sendCallIn),
	"debrief":              moderatorOnly((*membership).debrief),
	"send_to_waiting_room": moderatorOnly((*membership).sendToWaiting),
	"change_display_name":  moderatorOnly((*membership).changeName),
}

// moderatorOnly returns a handler that calls f for moderators and ignores other clients.
func moderatorOnly[T command](f func(*membership, context.Context, T) error) handler {
	do := decoded(f)
	return func(ms *membership, ctx context.Context, payload json.RawMessage) error {
		if !ms.me.isModerator() {
			return nil
		}
		return do(ms, ctx, payload)
	}
}

func runCommand(c bridge.Command) func(*membership, context.Context, noFields) error {
	return func(ms *membership, ctx context.Context, _ noFields) error { return ms.session.Do(ctx, c) }
}

// resetHands handles reset_raised_hands. Without a target, it lowers all hands.
func (ms *membership) resetHands(ctx context.Context, q resetHands) error {
	present := slices.DeleteFunc(q.Targets, func(id bridge.ParticipantID) bool { return ms.member(id) == nil })
	if q.Targets != nil && len(present) == 0 {
		return nil
	}
	return ms.session.Do(ctx, bridge.LowerHands{Targets: present})
}

func (ms *membership) kick(ctx context.Context, q target) error {
	return ms.session.Do(ctx, bridge.Kick{Target: q.Target})
}

// ban handles the ban action. The protocol refuses to ban guests, because they can rejoin under another name.
// It cannot lift a ban, which therefore ends with the room session (PROTOCOL.md 10).
func (ms *membership) ban(ctx context.Context, q target) error {
	m, err := ms.memberOfMeeting(ctx, q.Target)
	if m == nil {
		return err
	}
	if m.info().User == "" {
		return refuse("cannot_ban_guest")
	}
	return ms.session.Do(ctx, bridge.Kick{Target: q.Target, Ban: true, Temporary: true})
}

func (ms *membership) accept(ctx context.Context, q target) error {
	return ms.session.Do(ctx, bridge.Admit{Target: q.Target, OK: true})
}

// sendToWaiting handles send_to_waiting_room. A frontend 2.x reports that this has enabled the waiting room, and
// lists no waiting participants after a reload unless it has.
func (ms *membership) sendToWaiting(ctx context.Context, q target) error {
	if m, err := ms.memberOfMeeting(ctx, q.Target); m == nil {
		return err
	} else if m.isOwner() {
		return refuse("cannot_send_room_owner_to_waiting_room")
	}
	if err := ms.session.Do(ctx, bridge.SendToWaiting{Target: q.Target}); err != nil || !ms.usesLiveKit() {
		return err
	}
	return ms.session.Do(ctx, bridge.SetWaitingRoom{On: true})
}

// topicDebrief is the topic of the data message that announces a debriefing to the other k3k connections.
const topicDebrief = Name + "/debrief"

// changeName handles change_display_name, for a guest or a caller of any dialect.
func (ms *membership) changeName(ctx context.Context, q rename) error {
	name := strings.Join(strings.Fields(*q.Name), " ")
	m, err := ms.memberOfMeeting(ctx, q.Target)
	switch {
	case m == nil:
		return err
	case m.kind() == kindUser:
		return refuse("cannot_change_name_of_registered_users")
	case name == "" || len(name) > longestName:
		return refuse("invalid_display_name")
	}
	return ms.session.Do(ctx, bridge.Amend{Target: q.Target, Name: name})
}

// sendOwnName notifies the client if an event changes its name. The protocol has no request to rename oneself.
func (ms *membership) sendOwnName(e bridge.Changed) error {
	d := renamedDoc{e.P.ID, issuedBy{e.By}, ms.me.info().Name, e.P.Name}
	if d.New == d.Old {
		return nil
	}
	return ms.handler.sendSince(sinceRenameEvent, nsModeration, "display_name_changed", d)
}

// topics maps the topics of data messages between k3k connections to their handlers. Only moderators send them.
var topics = map[string]func(*membership, context.Context, bridge.Data) error{
	topicMute: func(ms *membership, _ context.Context, e bridge.Data) error {
		var d muteDoc
		if json.Unmarshal(e.Data, &d) != nil {
			return nil
		}
		return ms.sendMuteRequest(muteDoc{Issuer: e.From, Force: d.Force})
	},
	topicDebrief: func(t *membership, ctx context.Context, e bridge.Data) error {
		var scope kickScope
		if scope.UnmarshalText(e.Data) != nil {
			return nil
		}
		return t.onDebrief(ctx, scope, e.From)
	},
}

// onData handles a data message from a k3k moderator, and ignores all others.
func (ms *membership) onData(ctx context.Context, e bridge.Data) error {
	do, from := topics[e.Topic], ms.member(e.From)
	fromModerator := from != nil && from.info().Dialect == Name && from.isModerator()
	if do == nil || !fromModerator {
		return nil
	}
	return ms.handler.reportError(nsModeration, do(ms, ctx, e))
}

// sendLeftWaitingRoom repeats joined if a breakout room's event has overtaken the main room's, because the web frontend
// deletes the participant at left_waiting_room.
func (ms *membership) sendLeftWaitingRoom(id bridge.ParticipantID) error {
	err := ms.handler.send(nsModeration, "left_waiting_room", idDoc{id})
	m := ms.members.Get(id)
	if err != nil || m == nil || !ms.handler.modern {
		return err
	}
	return ms.sendJoined(m)
}
