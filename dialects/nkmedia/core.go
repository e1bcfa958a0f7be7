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
func (s *connHandler) subscribe(ctx context.Context, q *request) (any, error) {
	t := topicOf(q.v)
	if most := s.d.cfg.Limits.Subscriptions; s.subs.countExplicit() >= most && s.subs.find(t) < 0 {
		return nil, s.limitExceeded("subscriptions", most)
	}
	isNew := s.subs.find(t) < 0
	s.subs.add(subscription{topic: t, body: q.v.raw("body")})
	err := s.syncEventBus(ctx)
	if err == nil {
		err = s.watchFor(ctx, t)
	}
	if err != nil && isNew {
		s.subs.remove(t)
	}
	return nil, err
}

// unsubscribe handles event/unsubscribe.
func (s *connHandler) unsubscribe(ctx context.Context, q *request) (any, error) {
	s.subs.remove(topicOf(q.v))
	s.unwatch(ctx)
	return nil, s.syncEventBus(ctx)
}

// getSubscriptions handles event/get_subscriptions (PROTOCOL.md 5.5).
func (s *connHandler) getSubscriptions(context.Context, *request) (any, error) {
	all := make([]object, 0, len(s.subs))
	for _, sub := range s.subs {
		all = append(all, object{
			"class": sub.Class, "subclass": sub.Subclass, "type": sub.Type, "obj_id": sub.Obj, "service": Name,
		})
	}
	return all, nil
}

// sendEvent handles event/send. The server's own classes are refused, or clients could forge its
// events.
func (s *connHandler) sendEvent(ctx context.Context, q *request) (any, error) {
	t := topicOf(q.v)
	if t.Class == core || t.Class == mediaClass {
		return nil, refuse(unauthorized)
	}
	return nil, s.broadcast(ctx, q, t)
}

// userEvent handles user/send_event, which sends an event to every connection of a user.
func (s *connHandler) userEvent(ctx context.Context, q *request) (any, error) {
	return s.sendDirectEvent(ctx, q, "user_event", q.v.text("user"))
}

// sessionEvent handles session/send_event, which sends an event to one connection.
func (s *connHandler) sessionEvent(ctx context.Context, q *request) (any, error) {
	return s.sendDirectEvent(ctx, q, "session_event", q.v.text("session_id"))
}

func (s *connHandler) sendDirectEvent(ctx context.Context, q *request, subclass, obj string) (any, error) {
	t := topic{core, subclass, cmp.Or(q.v.text("type"), wildcard), obj}
	return nil, s.broadcast(ctx, q, t)
}

// stopSession handles session/stop, which closes the connection with the given API session ID.
func (s *connHandler) stopSession(ctx context.Context, q *request) (any, error) {
	id := q.v.text("session_id")
	if id == s.api {
		q.after(func(context.Context) error { return hangup("stopped") })
		return object{"user": s.user}, nil
	}
	err := s.callBus(ctx, s.mailbox, s.d.buses.connections.id(id), topicStop, busRequest{}, func(ctx context.Context, a busReply) error {
		data, err := a.result()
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

func (r *userQuery) onEvent(_ context.Context, e bridge.Event) error {
	d, ok := e.(bridge.Data)
	var h whoReply
	if ok && d.Topic == topicHere && json.Unmarshal(d.Data, &h) == nil && h.N == r.n {
		r.all = append(r.all, h)
	}
	return nil
}

func (*userQuery) onLost(context.Context, error) error { return nil }

// replyToUserQuery replies to a topicWho message.
func (s *connHandler) replyToUserQuery(ctx context.Context, d bridge.Data) error {
	var q whoQuery
	if json.Unmarshal(d.Data, &q) != nil || q.User != "" && q.User != s.user {
		return nil
	}
	h := whoReply{N: q.N, User: s.user, API: s.api}
	if s.allowsControl(q.By) {
		h.Address = s.c.Request.RemoteAddr // only the same user and controllers see the address
	}
	return send(ctx, s.mailbox, d.From, topicHere, h)
}

// queryUsers requests the identity of all connections, or of one user's, and responds with the result of build.
func (s *connHandler) queryUsers(ctx context.Context, q *request, user string, build func([]whoReply) (any, error)) (any, error) {
	s.lastAsk++
	r := &userQuery{connHandler: s, n: s.lastAsk}
	x, err := s.join(ctx, s.d.buses.connections.joinRequest(bridge.ParticipantID{}), r)
	if err != nil {
		return nil, err
	}
	if err := send(ctx, x, bridge.ParticipantID{}, topicWho, whoQuery{r.n, user, s.requester()}); err != nil {
		s.leave(ctx, x)
		return nil, err
	}
	s.c.After(rollCallTime, func(ctx context.Context) error {
		s.leave(ctx, x)
		slices.SortFunc(r.all, func(a, b whoReply) int { return cmp.Compare(a.API, b.API) })
		data, err := build(r.all)
		return q.respond(ctx, data, err)
	})
	return nil, errLater
}

// listUsers handles user/list.
func (s *connHandler) listUsers(ctx context.Context, q *request) (any, error) {
	return s.queryUsers(ctx, q, "", func(all []whoReply) (any, error) {
		users := map[string][]string{}
		for _, h := range all {
			users[h.User] = append(users[h.User], h.API)
		}
		return users, nil
	})
}

// getUser handles user/get.
func (s *connHandler) getUser(ctx context.Context, q *request) (any, error) {
	return s.queryUsers(ctx, q, q.v.text("user"), func(all []whoReply) (any, error) {
		if len(all) == 0 {
			return nil, refuse(userNotFound)
		}
		sessions := object{}
		for _, h := range all {
			sessions[h.API] = object{"type": "api_server", "remote": "ws:" + h.Address}
		}
		return sessions, nil
	})
}

// maxLogs is the maximum number of log lines per minute from one client. Further lines are dropped.
const maxLogs = 100

// logClientMessage handles session/log (PROTOCOL.md 5.6).
func (s *connHandler) logClientMessage(_ context.Context, q *request) (any, error) {
	if !s.allowPerMinute(&s.logs, maxLogs) {
		return nil, nil
	}
	s.log.Debug("client log message", "source", truncateForLog(q.v.text("source")), "text", truncateForLog(q.v.text("message")))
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
