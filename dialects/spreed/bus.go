package spreed

import (
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// bus is a hidden room through which Spreed sessions reach each other. Each connection joins it with the
// participant id that is encoded in its public Id, so no registry is needed.
type bus struct {
	dialects.Bus
	host bridge.Host
}

func newBus(env dialects.Env) bus {
	derive := func(use string) string { return idCodec{env.IDs}.mac("spreed-house", []byte(use)) }
	return bus{dialects.NewBus(Name, bridge.RoomID("spreed*"+derive("name")), bridge.Secret(derive("secret"))), env.Host}
}

// Topics of messages between connection handlers. The first group is sent over the bus. The second is sent through
// the room that both sessions are in, so that it stays in order with the room's events.
const (
	topicDocument = "spreed/document" // a document to forward to the receiver's client
	topicTakeover = "spreed/takeover" // the client has reconnected; hand over the session state
	topicNonce    = "spreed/nonce"    // verify this Sid and issue an authentication nonce
	topicLookup   = "spreed/lookup"   // request for the session's user list entry
	topicContact  = "spreed/contact"  // a chat document with a contact request
	topicSent     = "spreed/sent"     // the contact request was delivered
	topicPicture  = "spreed/picture"  // request for the session's avatar image
	topicAnswer   = "spreed/answer"   // response to a busRequest

	topicJoined    = "spreed/joined"  // the sender said Hello again
	topicReturned  = "spreed/return"  // the sender's client has reconnected without its calls
	topicRoom      = "spreed/room"    // the sender changed the room; the payload is encrypted
	topicBroadcast = "spreed/shout"   // a document for all clients in the room
	topicCall      = "spreed/call"    // the sender's client calls the receiver's
	topicAccept    = "spreed/accept"  // the sender's client has accepted the call
	topicBye       = "spreed/bye"     // the sender's client has hung up
	topicHeld      = "spreed/held"    // the sender's client waits for their interrupted call to continue
	topicChannel   = "spreed/channel" // a document for the data channel
)

// busRequest is a request to another session. The topic determines which fields are used.
type busRequest struct {
	N         uint64 `json:",omitempty"` // request number, echoed in the response
	Sid       string `json:",omitempty"`
	User      string `json:",omitempty"`
	Subscribe bool   `json:",omitempty"` // notify the sender when the session ends
}

// busResponse is a session's response to a busRequest.
type busResponse struct {
	N     uint64                 `json:",omitempty"`
	OK    bool                   `json:",omitempty"`
	Token bridge.ResumeToken     `json:",omitempty"`
	Room  roomKey                `json:",omitzero"`
	Rev   uint64                 `json:",omitempty"`
	Fans  []bridge.ParticipantID `json:",omitempty"`
	Nonce string                 `json:",omitempty"`
	User  json.RawMessage        `json:",omitempty"`

	Lingers bool `json:",omitempty"` // the client is disconnected

	// An avatar image is split across several responses.
	MIME  string    `json:",omitempty"`
	Tag   string    `json:",omitempty"`
	Made  time.Time `json:",omitzero"`
	Part  []byte    `json:",omitempty"`
	Parts int       `json:",omitempty"` // total number of parts
}

// roundTrip sends a request to a session and waits for all parts of the response. It returns NotFound if the
// session does not exist.
func (b bus) roundTrip(ctx context.Context, to bridge.ParticipantID, topic string, q busRequest) ([]busResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, busTimeout)
	defer cancel()
	s, err := b.host.Join(ctx, b.JoinRequest(bridge.ParticipantID{}))
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Leave(ctx, bridge.ByWish) }() // a failed Leave needs no cleanup
	data, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	if err := s.Do(ctx, bridge.Send{To: to, Topic: topic, Data: data}); err != nil {
		return nil, err
	}
	var all []busResponse
	for {
		select {
		case <-s.Ready():
		case <-ctx.Done():
			return nil, bridge.Errorf(bridge.Unavailable, "timed out waiting for the session to respond")
		}
		events, err := s.Drain(ctx)
		for _, e := range events {
			d, ok := e.(bridge.Data)
			if !ok || d.Topic != topicAnswer || d.From != to {
				continue
			}
			var a busResponse
			if err := json.Unmarshal(d.Data, &a); err != nil {
				return nil, err
			}
			if all = append(all, a); len(all) >= max(1, all[0].Parts) {
				return all, nil
			}
		}
		if err != nil {
			return nil, err
		}
	}
}
