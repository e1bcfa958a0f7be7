package asn

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// bus is a hidden room through which a party is reached from any connection or node. Each party has a hidden
// participant there, its inbox, with the party's own participant ID, so no registry is needed. The bus carries
// HTTP calls that have a session token, and lets a reconnecting client find its party.
type bus struct {
	dialects.Bus
	host bridge.Host
}

func newBus(env dialects.Env) bus {
	derive := func(use string) string { return hex.EncodeToString(env.IDs.Key("asn-house-" + use)[:16]) }
	return bus{dialects.NewBus(Name, bridge.RoomID("asn*"+derive("name")), bridge.Secret(derive("secret"))), env.Host}
}

// Topics of messages on the bus, and between asn parties in a room.
const (
	topicCall     = Name + "/call"     // an operation for the receiver's party to execute
	topicTakeover = Name + "/takeover" // a reconnected client requests its party
	topicAnswer   = Name + "/answer"   // the reply to a call or a takeover
	topicProbe    = Name + "/probe"    // checks that the receiver still exists; has no reply

	topicSettings = Name + "/settings" // in a room: a moderator changes a party's media settings
)

// busCall is a request to an inbox: an operation or, for a takeover, the room that the party must be in.
type busCall struct {
	Op       int64         `json:",omitempty"`
	Argument []byte        `json:",omitempty"` // in JSON
	Room     bridge.RoomID `json:",omitempty"`
}

// busReply is the result or the error of a busCall.
type busReply struct {
	Result []byte               `json:",omitempty"` // in JSON
	Number rose.ConferenceError `json:",omitempty"`
	Text   string               `json:",omitempty"`
	Token  string               `json:",omitempty"` // resumes the party's session after a takeover

	NameFixed bool `json:",omitempty"` // of the membership, after a takeover
}

// fragment is a part of a call or a reply. Room messages have a size limit.
type fragment struct {
	N     string // message ID, the same in all fragments
	Part  int
	Parts int
	Data  []byte
}

// Limits of messages on the bus.
const (
	fragmentSize  = 128 << 10
	maxFragments  = 3 * maxMessage / 2 / fragmentSize // JSON in base64
	maxCalls      = 16                                // incomplete messages that an inbox buffers
	probeInterval = 100 * time.Millisecond            // between checks that the party still exists
	callTimeout   = 4 * time.Second                   // so that every call gets a response within 5 s (PROTOCOL.md 2.3)
)

// sendFragments sends v as JSON, split into fragments with the message ID n.
func sendFragments(ctx context.Context, s *bridge.Session, to bridge.ParticipantID, topic, n string, v any) error {
	data := marshal(v)
	parts := max(1, (len(data)+fragmentSize-1)/fragmentSize)
	if parts > maxFragments {
		return fail(rose.TooLarge, "the message is too large")
	}
	for i := range parts {
		p := fragment{n, i, parts, data[i*fragmentSize : min(len(data), (i+1)*fragmentSize)]}
		if err := s.Do(ctx, bridge.Send{To: to, Topic: topic, Data: marshal(p)}); err != nil {
			return err
		}
	}
	return nil
}

// reassembler joins fragments into messages.
type reassembler map[string][]byte

// add buffers a fragment. It returns the message and its ID once the message is complete, or nil.
func (r reassembler) add(e bridge.Data) (n string, message []byte) {
	var p fragment
	if json.Unmarshal(e.Data, &p) != nil || p.Part >= p.Parts || p.Parts > maxFragments {
		return "", nil
	}
	key := e.From.String() + p.N
	if _, known := r[key]; !known && len(r) >= maxCalls {
		clear(r) // drop incomplete messages, whose senders have probably left
	}
	r[key] = append(r[key], p.Data...)
	if p.Part < p.Parts-1 {
		return "", nil
	}
	message = r[key]
	delete(r, key)
	return p.N, message
}

// request sends a call to a party's inbox and waits for the reply. It returns errNoParty if there is no such
// party.
func (b bus) request(ctx context.Context, to bridge.ParticipantID, topic string, c busCall) (r busReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s, err := b.host.Join(ctx, b.JoinRequest(bridge.ParticipantID{}))
	if err != nil {
		return r, err
	}
	defer func() { _ = s.Leave(ctx, bridge.ByWish) }() // the temporary participant has no state to clean up
	if err := sendFragments(ctx, s, to, topic, rand.Text(), c); err != nil {
		if bridge.CodeOf(err) == bridge.NotFound {
			err = errNoParty
		}
		return r, err
	}
	got, gone := reassembler{}, false
	probe := time.NewTicker(probeInterval)
	defer probe.Stop()
	for {
		select {
		case <-s.Ready():
		case <-probe.C: // the party may have left without reading the call
			gone = bridge.CodeOf(s.Do(ctx, bridge.Send{To: to, Topic: topicProbe})) == bridge.NotFound
		case <-ctx.Done():
			return r, bridge.Errorf(bridge.Unavailable, "the call to the party timed out")
		}
		events, lost := s.Drain(ctx)
		for _, e := range events {
			d, ok := e.(bridge.Data)
			if !ok || d.Topic != topicAnswer || d.From != to {
				continue
			}
			if _, message := got.add(d); message != nil {
				return r, json.Unmarshal(message, &r)
			}
		}
		switch {
		case lost != nil:
			return r, lost
		case gone:
			return r, errNoParty
		}
	}
}

// errNoParty is the error for an invalid or expired session token.
var errNoParty = fail(rose.TokenInvalid, "the session token is invalid or has expired")

// forward executes an operation for a party that is on another connection or node.
func (b bus) forward(ctx context.Context, id bridge.ParticipantID, op rose.Operation, argument rose.Value) (rose.Value, error) {
	r, err := b.request(ctx, id, topicCall, busCall{Op: op.ID, Argument: rose.JSON.Marshal(argument)})
	if err != nil || op.Event() {
		return nil, err
	}
	if r.Number != 0 {
		return nil, &failure{number: r.Number, text: r.Text}
	}
	v := op.Result()
	return v, rose.JSON.Unmarshal(r.Result, v)
}
