package k3k

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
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
func (ms *membership) ban(ctx context.Context, q target) error {
	m, err := ms.memberOfMeeting(ctx, q.Target)
	if m == nil {
		return err
	}
	if m.info().User == "" {
		return refuse("cannot_ban_guest")
	}
	return ms.session.Do(ctx, bridge.Kick{Target: q.Target, Ban: true})
}

func (ms *membership) accept(ctx context.Context, q target) error {
	return ms.session.Do(ctx, bridge.Admit{Target: q.Target, OK: true})
}

// sendToWaiting handles send_to_waiting_room, which also enables the waiting room.
func (ms *membership) sendToWaiting(ctx context.Context, q target) error {
	if m, err := ms.memberOfMeeting(ctx, q.Target); m == nil {
		return err
	} else if m.isOwner() {
		return refuse("cannot_send_room_owner_to_waiting_room")
	}
	return ms.session.Do(ctx, bridge.SendToWaiting{Target: q.Target})
}

// Topics of the data messages that k3k connections send each other through the room.
const (
	topicName    = Name + "/name"
	topicDebrief = Name + "/debrief"
)

// changeName handles change_display_name. No other dialect has this feature, so only k3k guests can be renamed.
func (ms *membership) changeName(ctx context.Context, q rename) error {
	name := strings.Join(strings.Fields(*q.Name), " ")
	m := ms.member(q.Target)
	switch {
	case m == nil || !ms.me.info().Can.Has(bridge.Managing):
		return nil
	case m.info().User != "" || m.info().Dialect != Name:
		return refuse("cannot_change_name_of_registered_users")
	case name == "" || len(name) > longestName:
		return refuse("invalid_display_name")
	}
	return ms.session.Do(ctx, bridge.Send{To: q.Target, Topic: topicName, Data: []byte(name)})
}

// debrief handles the debrief action: it enables the waiting room and removes the participants in scope. k3k
// clients in the sender's room receive the reason; all other clients are kicked.
func (ms *membership) debrief(ctx context.Context, q debrief) error {
	if err := ms.session.Do(ctx, bridge.SetWaitingRoom{On: true}); err != nil {
		return err
	}
	if err := ms.session.Do(ctx, bridge.Send{Topic: topicDebrief, Data: []byte(q.Scope)}); err != nil {
		return err
	}
	elsewhere, err := ms.membersElsewhere(ctx)
	if err != nil {
		return err
	}
	here := ms.members.Values()
	slices.SortFunc(here, func(a, b *member) int { return cmp.Compare(a.info().Joined, b.info().Joined) })
	for _, m := range slices.Concat(here, elsewhere) {
		if notified := m.info().Dialect == Name && ms.members.Get(m.info().ID) != nil; notified || !q.Scope.includes(m) {
			continue
		}
		err := ms.session.Do(ctx, bridge.Kick{Target: m.info().ID})
		if err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	return ms.onDebrief(ctx, q.Scope, ms.me.info().ID)
}

// includes reports whether the scope includes a member.
func (k kickScope) includes(m *member) bool {
	switch k {
	case kickAll:
		return true
	case kickUsers:
		return !m.isModerator()
	}
	return m.role() == kindGuest
}

// onDebrief ends the client's session if it is in scope, and otherwise sends debriefing_started.
func (ms *membership) onDebrief(ctx context.Context, scope kickScope, by bridge.ParticipantID) error {
	if !scope.includes(ms.me) {
		return ms.handler.send(nsModeration, "debriefing_started", issuedBy{by})
	}
	ms.handler.claims.dropAdmission()
	// Unlike leaving, a kick ends the admission from the waiting room.
	if err := ms.handler.server.runAsModerator(ctx, ms.session.MainRoom(), bridge.Kick{Target: ms.me.info().ID}); bridge.IgnoreGone(err) != nil {
		return err
	}
	if err := ms.handler.send(nsModeration, "session_ended", issuedBy{by}); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

// topics maps the topics of data messages between k3k connections to their handlers. Only moderators send them.
var topics = map[string]func(*membership, context.Context, bridge.Data) error{
	topicMute: func(ms *membership, _ context.Context, e bridge.Data) error {
		var d muteDoc
		if json.Unmarshal(e.Data, &d) != nil {
			return nil
		}
		return ms.handler.send(nsMedia, "request_mute", muteDoc{Issuer: e.From, Force: d.Force})
	},
	topicName: func(t *membership, ctx context.Context, e bridge.Data) error {
		d := renamedDoc{t.me.info().ID, issuedBy{e.From}, t.me.info().Name, string(e.Data)}
		if err := t.session.Do(ctx, bridge.Rename{Name: d.New}); err != nil {
			return err
		}
		return t.handler.sendSince(sinceRenameEvent, nsModeration, "display_name_changed", d)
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
	if do == nil || from == nil || from.info().Dialect != Name || !from.isModerator() {
		return nil
	}
	return ms.handler.reportError(nsModeration, do(ms, ctx, e))
}
