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

// topicFields are those of a subscription or an event (PROTOCOL.md 5.1).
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

// coreCommands are those of class core (PROTOCOL.md 5).
func coreCommands() map[string]command {
	id := field{name: "session_id", must: true, max: maxID}
	user := field{name: "user", must: true, max: maxUser}
	kind, body := field{name: "type", max: maxID}, field{name: "body", kind: isAny}
	return map[string]command{
		"core/event/subscribe":         {topicFields(maxBody), (*speaker).subscribe},
		"core/event/unsubscribe":       {topicFields(0), (*speaker).unsubscribe},
		"core/event/get_subscriptions": {nil, (*speaker).getSubscriptions},
		"core/event/send":              {topicFields(0), (*speaker).sendEvent},
		"core/core/event":              {topicFields(0), func(*speaker, context.Context, *request) (any, error) { return nil, nil }},
		"core/user/list":               {nil, (*speaker).listUsers},
		"core/user/get":                {[]field{user}, (*speaker).getUser},
		"core/user/send_event":         {[]field{user, kind, body}, (*speaker).userEvent},
		"core/session/send_event":      {[]field{id, kind, body}, (*speaker).sessionEvent},
		"core/session/stop":            {[]field{id}, (*speaker).stopSession},
		"core/session/log": {[]field{
			{name: "source", must: true},
			{name: "message", must: true},
			{name: "level", kind: isNumber, min: 1, max: 7},
			{name: "full_message"},
			{name: "meta", kind: isAny},
		}, (*speaker).logged},
	}
}

// topicOf returns the topic of a command.
func topicOf(v values) topic {
	return topic{
		v.text("class"), cmp.Or(v.text("subclass"), anything), cmp.Or(v.text("type"), anything), cmp.Or(v.text("obj_id"), anything),
	}
}

// subscribe handles event/subscribe. The object need not exist yet.
func (s *speaker) subscribe(ctx context.Context, q *request) (any, error) {
	t := topicOf(q.v)
	if most := s.d.cfg.Limits.Subscriptions; s.subs.wished() >= most && s.subs.find(t) < 0 {
		return nil, s.exceeded("subscriptions", most)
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
func (s *speaker) unsubscribe(ctx context.Context, q *request) (any, error) {
	s.subs.remove(topicOf(q.v))
	s.unwatch(ctx)
	return nil, s.syncEventBus(ctx)
}

// getSubscriptions handles event/get_subscriptions (PROTOCOL.md 5.5).
func (s *speaker) getSubscriptions(context.Context, *request) (any, error) {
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
func (s *speaker) sendEvent(ctx context.Context, q *request) (any, error) {
	t := topicOf(q.v)
	if t.Class == core || t.Class == mediaClass {
		return nil, refuse(unauthorized)
	}
	return nil, s.broadcast(ctx, q, t)
}

// userEvent handles user/send_event: to every connection of that user.
func (s *speaker) userEvent(ctx context.Context, q *request) (any, error) {
	return s.personal(ctx, q, "user_event", q.v.text("user"))
}

// sessionEvent handles session/send_event: to one connection.
func (s *speaker) sessionEvent(ctx context.Context, q *request) (any, error) {
	return s.personal(ctx, q, "session_event", q.v.text("session_id"))
}

func (s *speaker) personal(ctx context.Context, q *request, subclass, obj string) (any, error) {
	t := topic{core, subclass, cmp.Or(q.v.text("type"), anything), obj}
	return nil, s.broadcast(ctx, q, t)
}

// stopSession handles session/stop: that connection ends.
func (s *speaker) stopSession(ctx context.Context, q *request) (any, error) {
	id := q.v.text("session_id")
	if id == s.api {
		q.after(func(context.Context) error { return hangup("stopped") })
		return object{"user": s.user}, nil
	}
	err := s.ask(ctx, s.mailbox, s.d.buses.connections.id(id), topicStop, busRequest{}, func(ctx context.Context, a busReply) error {
		data, err := a.outcome()
		return q.answer(ctx, data, err)
	})
	if err != nil {
		return nil, translated(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
	}
	return nil, errLater
}

// rollCallTime is how long a roll call waits for answers.
const rollCallTime = 300 * time.Millisecond

// rollCall is a temporary seat on the connection bus that collects who is logged in.
type rollCall struct {
	*speaker
	n   uint64
	all []whoReply
}

func (r *rollCall) event(_ context.Context, e bridge.Event) error {
	d, ok := e.(bridge.Data)
	var h whoReply
	if ok && d.Topic == topicHere && json.Unmarshal(d.Data, &h) == nil && h.N == r.n {
		r.all = append(r.all, h)
	}
	return nil
}

func (*rollCall) lost(context.Context, error) error { return nil }

// introduce answers a roll call.
func (s *speaker) introduce(ctx context.Context, d bridge.Data) error {
	var q whoQuery
	if json.Unmarshal(d.Data, &q) != nil || q.User != "" && q.User != s.user {
		return nil
	}
	h := whoReply{N: q.N, User: s.user, API: s.api}
	if s.obeys(q.By) {
		h.Address = s.c.Request.RemoteAddr // people are not told where others are
	}
	return send(ctx, s.mailbox, d.From, topicHere, h)
}

// gather asks all connections who they are, or those of one user.
func (s *speaker) gather(ctx context.Context, q *request, user string, tell func([]whoReply) (any, error)) (any, error) {
	s.lastAsk++
	r := &rollCall{speaker: s, n: s.lastAsk}
	x, err := s.join(ctx, s.d.buses.connections.seat(bridge.ParticipantID{}), r)
	if err != nil {
		return nil, err
	}
	if err := send(ctx, x, bridge.ParticipantID{}, topicWho, whoQuery{r.n, user, s.asker()}); err != nil {
		s.leave(ctx, x)
		return nil, err
	}
	s.c.After(rollCallTime, func(ctx context.Context) error {
		s.leave(ctx, x)
		slices.SortFunc(r.all, func(a, b whoReply) int { return cmp.Compare(a.API, b.API) })
		data, err := tell(r.all)
		return q.answer(ctx, data, err)
	})
	return nil, errLater
}

// listUsers handles user/list.
func (s *speaker) listUsers(ctx context.Context, q *request) (any, error) {
	return s.gather(ctx, q, "", func(all []whoReply) (any, error) {
		users := map[string][]string{}
		for _, h := range all {
			users[h.User] = append(users[h.User], h.API)
		}
		return users, nil
	})
}

// getUser handles user/get.
func (s *speaker) getUser(ctx context.Context, q *request) (any, error) {
	return s.gather(ctx, q, q.v.text("user"), func(all []whoReply) (any, error) {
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

// maxLogs is how many lines of its log a client may send in a minute; the rest is
// dropped.
const maxLogs = 100

// logged handles session/log (PROTOCOL.md 5.6).
func (s *speaker) logged(_ context.Context, q *request) (any, error) {
	if !s.allowPerMinute(&s.logs, maxLogs) {
		return nil, nil
	}
	s.log.Debug("the client says", "source", cut(q.v.text("source")), "text", cut(q.v.text("message")))
	return nil, nil
}

// cut shortens what is logged.
func cut(text string) string {
	const most = 500
	if len(text) > most {
		return text[:most]
	}
	return text
}
