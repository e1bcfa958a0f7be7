package nkmedia

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// bus is a hidden room through which connections send each other messages, across nodes. Clients
// cannot enter it: its name and its password are derived from the cluster's key.
type bus struct {
	room   bridge.RoomID
	spec   bridge.Spec
	secret bridge.Secret
	key    []byte
}

// buses are the three hidden rooms of this dialect.
//
// On connections, each logged-in connection has a hidden seat whose id is derived from its API
// session id. Only the first to ask gets it (bridge.JoinRequest.New), which keeps ids unique in a
// cluster. A message to the seat reaches the connection.
//
// On sessions, each media session has such a seat.
//
// On events sit the connections that subscribe to events of other connections' sessions. That room
// exists only while there is one.
type buses struct{ connections, sessions, events bus }

func newBuses(ids dialects.IDs) buses {
	key := ids.Key(Name)
	mac := func(text string) string {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(text))
		return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
	}
	make := func(name string) bus {
		secret := bridge.Secret(mac("secret/" + name))
		return bus{
			room: bridge.RoomID("nkmedia*" + name + "*" + mac("name/"+name)), key: key, secret: secret,
			spec: bridge.Spec{
				Keep: true, Unlisted: true, // hidden participants do not count: it is always empty
				Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: secret, bridge.Speaker: secret, bridge.Listener: secret},
			},
		}
	}
	// The names are part of the room ids, which all nodes must agree on.
	h := buses{make("house"), make("desk"), make("stage")}
	h.events.spec.Keep = false
	return h
}

// id derives a seat's id from the session id that clients know.
func (h bus) id(session string) bridge.ParticipantID {
	m := hmac.New(sha256.New, h.key)
	m.Write([]byte("seat/" + string(h.room) + "/" + session))
	id, _ := bridge.ParticipantIDFrom(m.Sum(nil)[:16])
	return id
}

// seat is the request for a hidden seat that nobody else has; the zero id is a
// random one.
func (h bus) seat(id bridge.ParticipantID) bridge.JoinRequest {
	return bridge.JoinRequest{
		Room: h.room, Create: &h.spec, ID: id, New: true,
		Kind: bridge.Service, AtMost: bridge.Speaker, Dialect: Name,
	}
}

// Topics of messages between connections, each with the type of its payload.
const (
	topicEvent   = Name + "/event"   // deliver an event: busEvent
	topicCreated = Name + "/created" // a conference was created: confNotice
	topicGone    = Name + "/gone"    // a client has destroyed a conference: confNotice
	topicWho     = Name + "/who"     // roll call: whoQuery
	topicHere    = Name + "/here"    // its answer: whoReply
	topicStop    = Name + "/stop"    // hang up: busRequest
	topicAsk     = Name + "/ask"     // run a command on a media session: busRequest
	topicAnswer  = Name + "/answer"  // the answer to either: busReply
)

type (
	busEvent struct {
		From  string // the API session of the connection that tells it; it has delivered it already
		Topic topic
		Body  json.RawMessage `json:",omitempty"`
		Of    bridge.UserID   `json:",omitempty"` // on the event bus: the session's user
		Room  bridge.RoomID   `json:",omitempty"` // on the event bus: the session's room; empty: it is private
	}
	confNotice struct {
		Room bridge.RoomID
		Body json.RawMessage `json:",omitempty"` // of the event
	}
	whoQuery struct {
		N    uint64
		User string `json:",omitempty"` // only this one
		By   asker  `json:",omitzero"`
	}
	whoReply struct {
		N                  uint64
		User, API, Address string
	}
	busRequest struct {
		N    uint64
		Cmd  string          `json:",omitempty"` // of a session; empty: only where it is
		Data json.RawMessage `json:",omitempty"`
		By   asker           `json:",omitzero"`
	}
	busReply struct {
		N      uint64
		Data   json.RawMessage `json:",omitempty"`
		Fault  *fault          `json:",omitempty"`
		Room   bridge.RoomID   `json:",omitempty"` // where the session is, if others may go there
		Denied bool            `json:",omitempty"` // it does not obey whoever asks
	}
)

// send posts a message to a seat of the same bus, or with the zero id to all.
func send(ctx context.Context, x *bridge.Session, to bridge.ParticipantID, topic string, v any) error {
	data, err := encode(v)
	if err != nil {
		return err
	}
	return x.Do(ctx, bridge.Send{To: to, Topic: topic, Data: data})
}

// connectionSeat is the connection's seat on the connection bus.
type connectionSeat struct{ *speaker }

func (s connectionSeat) event(ctx context.Context, e bridge.Event) error {
	if end, over := e.(bridge.Ended); over && end.Reason == bridge.ByShutdown {
		return &dialects.Hangup{Code: websocket.CloseGoingAway, Reason: "going away"} // clients come back
	}
	d, ok := e.(bridge.Data)
	if !ok {
		return nil
	}
	switch d.Topic {
	case topicEvent:
		return s.deliverBroadcast(d.Data)
	case topicCreated:
		return s.created(ctx, d.Data)
	case topicGone:
		return s.gone(d.Data)
	case topicWho:
		return s.introduce(ctx, d)
	case topicAnswer:
		return s.takeReply(ctx, d.Data)
	case topicStop:
		var q busRequest
		if json.Unmarshal(d.Data, &q) != nil {
			return nil
		}
		if !s.obeys(q.By) {
			return send(ctx, s.mailbox, d.From, topicAnswer, busReply{N: q.N, Denied: true})
		}
		data, err := encode(object{"user": s.user})
		if err == nil {
			err = send(ctx, s.mailbox, d.From, topicAnswer, busReply{N: q.N, Data: data})
		}
		return orHangup(err)
	}
	return nil
}

func orHangup(err error) error {
	if err != nil {
		return err
	}
	return hangup("stopped")
}

// lost ends the connection: without its seat nobody reaches it.
func (s connectionSeat) lost(context.Context, error) error { return hangup("the server ends") }

// deliverBroadcast delivers an event that another connection has broadcast.
func (s *speaker) deliverBroadcast(data []byte) error {
	var t busEvent
	if json.Unmarshal(data, &t) != nil || t.From == s.api {
		return nil
	}
	return s.deliver(t.Topic, t.Body)
}

// broadcast sends the event of a request to all connections. This one gets it after the response.
func (s *speaker) broadcast(ctx context.Context, q *request, t topic) error {
	body := q.v.raw("body")
	q.after(func(context.Context) error { return s.deliver(t, body) })
	return send(ctx, s.mailbox, bridge.ParticipantID{}, topicEvent, busEvent{From: s.api, Topic: t, Body: body})
}

// emit sends an event of a session to this client and to the event bus.
func (s *speaker) emit(ctx context.Context, t topic, body object, room bridge.RoomID) error {
	raw, err := rawOf(body)
	if err != nil {
		return err
	}
	if err := s.deliver(t, raw); err != nil {
		return err
	}
	return s.ignoreRefusal(s.publishEvent(ctx, busEvent{From: s.api, Topic: t, Body: raw, Of: s.grant.User, Room: room}))
}

// publishEvent posts to the event bus, unless no other connection listens there.
func (s *speaker) publishEvent(ctx context.Context, t busEvent) error {
	h := s.d.buses.events
	info, err := s.d.env.Host.Lookup(ctx, h.room)
	alone := 0
	if s.eventFeed != nil {
		alone = 1
	}
	if err != nil || info.Members <= alone {
		return nil
	}
	if s.eventFeed != nil {
		return send(ctx, s.eventFeed, bridge.ParticipantID{}, topicEvent, t)
	}
	x, err := s.d.env.Host.Join(ctx, h.seat(bridge.ParticipantID{}))
	if err != nil {
		return err
	}
	defer func() { _ = x.Leave(ctx, bridge.ByWish) }() // hidden: nobody notices
	return send(ctx, x, bridge.ParticipantID{}, topicEvent, t)
}

// eventSeat is the connection's seat on the event bus.
type eventSeat struct{ *speaker }

func (s eventSeat) event(ctx context.Context, e bridge.Event) error {
	var t busEvent
	if d, ok := e.(bridge.Data); ok && d.Topic == topicEvent && json.Unmarshal(d.Data, &t) == nil {
		return s.deliverForeign(ctx, t)
	}
	return nil
}

func (s eventSeat) lost(ctx context.Context, _ error) error {
	s.eventFeed = nil
	return s.syncEventBus(ctx)
}

// syncEventBus joins or leaves the event bus, as the subscriptions require.
func (s *speaker) syncEventBus(ctx context.Context) error {
	wanted := false
	for _, sub := range s.subs {
		wanted = wanted || !sub.auto && sub.Class == mediaClass && (sub.Subclass == sessionClass || sub.Subclass == anything)
	}
	switch {
	case wanted && s.eventFeed == nil:
		h := s.d.buses.events
		x, err := s.join(ctx, bridge.JoinRequest{Room: h.room, Create: &h.spec, Secret: h.secret}, eventSeat{s})
		if err != nil {
			return err
		}
		s.eventFeed = x
	case !wanted && s.eventFeed != nil:
		s.leave(ctx, s.eventFeed)
		s.eventFeed = nil
	}
	return nil
}
