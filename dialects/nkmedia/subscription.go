package nkmedia

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
)

// wildcard is the wildcard of subscriptions.
const wildcard = "*"

// maxBody is the maximum size of the body that a subscription adds to each event, in bytes. The body is stored
// with the subscription.
const maxBody = 4 << 10

// topic identifies an event, or the events that a subscription matches (PROTOCOL.md 5.1).
type topic struct{ Class, Subclass, Type, Obj string }

// subscription is a connection's subscription to events.
type subscription struct {
	topic
	body json.RawMessage // may be nil
	auto bool            // created by the server, not requested by the client
	room bridge.RoomID   // the conference that Obj names; may be empty
}

// topicFor returns the subscription's topic for comparison with e. Clients may spell a conference's ID differently.
func (s subscription) topicFor(e topic) topic {
	t := s.topic
	if s.room != "" && e.Class == mediaClass && e.Subclass == confClass {
		t.Obj = string(s.room)
	}
	return t
}

// newSubscription returns the subscription that a client requests.
func (h *connHandler) newSubscription(ctx context.Context, q *request) (s subscription, err error) {
	s = subscription{topic: topicOf(q.values), body: q.values.raw("body")}
	s.room, _ = bridge.Normalize(s.Obj) // other objects need no valid room name
	namesConference := s.Class == mediaClass && slices.Contains([]string{confClass, roomClass, wildcard}, s.Subclass)
	if s.room != "" && s.Obj != wildcard && namesConference {
		s.room, err = h.resolveName(ctx, s.room)
	}
	return s, err
}

// subscriptions is the list of a connection's subscriptions, oldest first.
type subscriptions []subscription

// add adds a subscription, or replaces the one with the same topic, so that no event is delivered
// twice.
func (subs *subscriptions) add(s subscription) {
	i := subs.find(s.topic)
	switch {
	case i < 0:
		*subs = append(*subs, s)
	case !s.auto || (*subs)[i].auto:
		(*subs)[i] = s
	}
}

// countExplicit returns the number of subscriptions that the client has requested.
func (subs *subscriptions) countExplicit() (n int) {
	for _, s := range *subs {
		if !s.auto {
			n++
		}
	}
	return n
}

func (subs *subscriptions) remove(t topic) {
	*subs = slices.DeleteFunc(*subs, func(s subscription) bool { return s.topic == t })
}

// removeAuto removes an automatic subscription.
func (subs *subscriptions) removeAuto(t topic) {
	*subs = slices.DeleteFunc(*subs, func(s subscription) bool { return s.topic == t && s.auto })
}

func (subs *subscriptions) find(t topic) int {
	return slices.IndexFunc(*subs, func(s subscription) bool { return s.topic == t })
}

// matchLevel returns how a subscription matches an event: 0 by subclass and type, 1 by subclass, 2 by class alone.
// A subscription with a type and no subclass matches nothing (PROTOCOL.md 5.3).
func (t topic) matchLevel(e topic) (n int, ok bool) {
	if t.Class != e.Class || t.Obj != e.Obj && t.Obj != wildcard {
		return 0, false
	}
	same := t.Subclass == e.Subclass || t.Subclass == roomClass && e.Subclass == confClass && e.Class == mediaClass
	switch {
	case same && t.Type == e.Type:
		return 0, true
	case same && t.Type == wildcard:
		return 1, true
	case t.Subclass == wildcard && t.Type == wildcard:
		return 2, true
	}
	return 0, false
}

// deliveries returns one delivery per matching subscription. Subscriptions with the same match level and body
// count once.
func (subs subscriptions) deliveries(e topic, body json.RawMessage) (all []delivery) {
	type seen struct {
		level    int
		subclass string
		obj      string
		body     string
	}
	told := map[seen]bool{}
	for _, s := range subs {
		n, ok := s.topicFor(e).matchLevel(e)
		if !ok {
			continue
		}
		d := delivery{e.Class, e.Subclass, e.Type, e.Obj, merge(body, s.body)}
		if s.Obj != wildcard {
			d.Obj = s.Obj // in the client's spelling
		}
		if s.Subclass == roomClass {
			d.Subclass = roomClass
		}
		k := seen{n, d.Subclass, d.Obj, string(s.body)}
		if told[k] {
			continue
		}
		told[k] = true
		all = append(all, d)
	}
	return all
}

// merge adds a subscription's body to an event's body. The event's keys take precedence.
func merge(body, add json.RawMessage) json.RawMessage {
	switch {
	case isEmpty(add):
		if isEmpty(body) {
			return nil
		}
		return body
	case isEmpty(body):
		return add
	}
	var own, more map[string]json.RawMessage
	if json.Unmarshal(body, &own) != nil || json.Unmarshal(add, &more) != nil || own == nil || more == nil {
		return body
	}
	maps.Copy(more, own)
	both, err := dialects.EncodeJSON(more)
	if err != nil {
		return body // unreachable: both bodies were valid JSON
	}
	return both
}

func isEmpty(raw json.RawMessage) bool {
	raw = bytes.TrimSpace(raw)
	return len(raw) == 0 || string(raw) == "{}" || string(raw) == "null"
}
