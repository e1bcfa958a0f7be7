package nkmedia

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

// commands returns the table of all commands (PROTOCOL.md 5, 6, 8).
func commands() map[string]command {
	all := map[string]command{}
	maps.Copy(all, coreCommands())
	maps.Copy(all, confCommands())
	maps.Copy(all, sessionCommands())
	return all
}

// topicFields returns the fields of a subscription or an event (PROTOCOL.md 5.1).
func topicFields(body int64) []field {
	return []field{
		{name: "class", must: true, max: maxID},
		{name: "subclass", max: maxID},
		{name: "type", max: maxID},
		{name: "obj_id", max: maxID},
		{name: "body", kind: isAny, max: body},
		{name: "service", max: maxID},
	}
}

// coreCommands returns the commands of the core class (PROTOCOL.md 5).
func coreCommands() map[string]command {
	id := field{name: "session_id", must: true, max: maxID}
	user := field{name: "user", must: true, max: maxUser}
	kind, body := field{name: "type", max: maxID}, field{name: "body", kind: isAny}
	return map[string]command{
		"core/event/subscribe":         {topicFields(maxBody), (*connHandler).subscribe},
		"core/event/unsubscribe":       {topicFields(0), (*connHandler).unsubscribe},
		"core/event/get_subscriptions": {nil, (*connHandler).getSubscriptions},
		"core/event/send":              {topicFields(0), (*connHandler).sendEvent},
		"core/core/event":              {topicFields(0), func(*connHandler, context.Context, *request) (any, error) { return nil, nil }},
		"core/user/list":               {nil, (*connHandler).listUsers},
		"core/user/get":                {[]field{user}, (*connHandler).getUser},
		"core/user/send_event":         {[]field{user, kind, body}, (*connHandler).userEvent},
		"core/session/send_event":      {[]field{id, kind, body}, (*connHandler).sessionEvent},
		"core/session/stop":            {[]field{id}, (*connHandler).stopSession},
		"core/session/log": {[]field{
			{name: "source", must: true},
			{name: "message", must: true},
			{name: "level", kind: isNumber, min: 1, max: 7},
			{name: "full_message"},
			{name: "meta", kind: isAny},
		}, (*connHandler).logClientMessage},
	}
}

// topicOf returns the topic of a command.
func topicOf(v values) topic {
	return topic{
		v.text("class"), cmp.Or(v.text("subclass"), wildcard), cmp.Or(v.text("type"), wildcard), cmp.Or(v.text("obj_id"), wildcard),
	}
}

// subscribe handles event/subscribe. The object need not exist yet.
func (h *connHandler) subscribe(ctx context.Context, q *request) (any, error) {
	t := topicOf(q.values)
	if most := h.server.cfg.Limits.Subscriptions; h.subs.countExplicit() >= most && h.subs.find(t) < 0 {
		return nil, h.limitExceeded("subscriptions", most)
	}
	sub, err := h.newSubscription(ctx, q)
	if err != nil {
		return nil, err
	}
	isNew := h.subs.find(t) < 0
	h.subs.add(sub)
	if err = h.syncEventBus(ctx); err == nil {
		err = h.watchFor(ctx, sub)
	}
	if isNew && t.Class == mediaClass {
		q.after(h.repeatRecordingNotices)
		q.after(h.sendEarlyNotices)
	}
	if err != nil && isNew {
		h.subs.remove(t)
	}
	return nil, err
}

// unsubscribe handles event/unsubscribe.
func (h *connHandler) unsubscribe(ctx context.Context, q *request) (any, error) {
	h.subs.remove(topicOf(q.values))
	h.unwatch(ctx)
	return nil, h.syncEventBus(ctx)
}

// getSubscriptions handles event/get_subscriptions (PROTOCOL.md 5.5).
func (h *connHandler) getSubscriptions(context.Context, *request) (any, error) {
	all := make([]object, 0, len(h.subs))
	for _, sub := range h.subs {
		all = append(all, object{
			"class": sub.Class, "subclass": sub.Subclass, "type": sub.Type, "obj_id": sub.Obj, "service": Name,
		})
	}
	return all, nil
}

// sendEvent handles event/send. The server's own classes are refused, or clients could forge its
// events.
func (h *connHandler) sendEvent(ctx context.Context, q *request) (any, error) {
	t := topicOf(q.values)
	if t.Class == core || t.Class == mediaClass {
		return nil, refuse(unauthorized)
	}
	return nil, h.broadcast(ctx, q, t)
}

// userEvent handles user/send_event, which sends an event to every connection of a user.
func (h *connHandler) userEvent(ctx context.Context, q *request) (any, error) {
	return h.sendDirectEvent(ctx, q, "user_event", q.values.text("user"))
}

// sessionEvent handles session/send_event, which sends an event to one connection.
func (h *connHandler) sessionEvent(ctx context.Context, q *request) (any, error) {
	return h.sendDirectEvent(ctx, q, "session_event", q.values.text("session_id"))
}

func (h *connHandler) sendDirectEvent(ctx context.Context, q *request, subclass, obj string) (any, error) {
	t := topic{core, subclass, cmp.Or(q.values.text("type"), wildcard), obj}
	return nil, h.broadcast(ctx, q, t)
}

// stopSession handles session/stop, which closes the connection with the given API session ID.
func (h *connHandler) stopSession(ctx context.Context, q *request) (any, error) {
	id := q.values.text("session_id")
	if id == h.api {
		q.after(func(context.Context) error { return hangup("stopped") })
		return object{"user": h.user}, nil
	}
	err := h.callBus(ctx, h.mailbox, h.server.buses.connections.id(id), topicStop, busRequest{}, func(ctx context.Context, r busReply) error {
		data, err := r.result()
		return q.respond(ctx, data, err)
	})
	if err != nil {
		return nil, remapError(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
	}
	return nil, errLater
}

// rollCallTime is how long a userQuery waits for replies.
const rollCallTime = 300 * time.Millisecond

// userQuery is a temporary participant on the connection bus that collects the logged-in users.
type userQuery struct {
	*connHandler
	n   uint64
	all []whoReply
}

func (q *userQuery) onEvent(_ context.Context, e bridge.Event) error {
	d, ok := e.(bridge.Data)
	var who whoReply
	if ok && d.Topic == topicHere && json.Unmarshal(d.Data, &who) == nil && who.N == q.n {
		q.all = append(q.all, who)
	}
	return nil
}

func (*userQuery) onLost(context.Context, error) error { return nil }

// replyToUserQuery replies to a topicWho message.
func (h *connHandler) replyToUserQuery(ctx context.Context, d bridge.Data) error {
	var q whoQuery
	if json.Unmarshal(d.Data, &q) != nil || q.User != "" && q.User != h.user {
		return nil
	}
	who := whoReply{N: q.N, User: h.user, API: h.api}
	if h.allowsControl(q.By) {
		who.Address = h.conn.Request.RemoteAddr // only the same user and controllers see the address
	}
	return send(ctx, h.mailbox, d.From, topicHere, who)
}

// queryUsers requests the identity of all connections, or of one user's, and responds with the result of build.
func (h *connHandler) queryUsers(ctx context.Context, q *request, user string, build func([]whoReply) (any, error)) (any, error) {
	h.lastAsk++
	r := &userQuery{connHandler: h, n: h.lastAsk}
	x, err := h.join(ctx, h.server.buses.connections.joinRequest(bridge.ParticipantID{}), r)
	if err != nil {
		return nil, err
	}
	if err := send(ctx, x, bridge.ParticipantID{}, topicWho, whoQuery{r.n, user, h.requester()}); err != nil {
		h.leave(ctx, x)
		return nil, err
	}
	h.conn.After(rollCallTime, func(ctx context.Context) error {
		h.leave(ctx, x)
		slices.SortFunc(r.all, func(a, b whoReply) int { return cmp.Compare(a.API, b.API) })
		data, err := build(r.all)
		return q.respond(ctx, data, err)
	})
	return nil, errLater
}

// listUsers handles user/list.
func (h *connHandler) listUsers(ctx context.Context, q *request) (any, error) {
	return h.queryUsers(ctx, q, "", func(all []whoReply) (any, error) {
		users := map[string][]string{}
		for _, who := range all {
			users[who.User] = append(users[who.User], who.API)
		}
		return users, nil
	})
}

// getUser handles user/get.
func (h *connHandler) getUser(ctx context.Context, q *request) (any, error) {
	return h.queryUsers(ctx, q, q.values.text("user"), func(all []whoReply) (any, error) {
		if len(all) == 0 {
			return nil, refuse(userNotFound)
		}
		sessions := object{}
		for _, who := range all {
			sessions[who.API] = object{"type": "api_server", "remote": "ws:" + who.Address}
		}
		return sessions, nil
	})
}

// maxLogs is the maximum number of log lines per minute from one client. Further lines are dropped.
const maxLogs = 100

// logClientMessage handles session/log (PROTOCOL.md 5.6).
func (h *connHandler) logClientMessage(_ context.Context, q *request) (any, error) {
	if !h.allowPerMinute(&h.logs, maxLogs) {
		return nil, nil
	}
	h.log.Debug("client log message", "source", truncateForLog(q.values.text("source")), "text", truncateForLog(q.values.text("message")))
	return nil, nil
}

// truncateForLog limits the length of a client's text in the log.
func truncateForLog(text string) string {
	const most = 500
	if len(text) > most {
		return text[:most]
	}
	return text
}
