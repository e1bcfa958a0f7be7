package admin

import (
	"encoding/json"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// RenderWebhook is the persist.WebhookFormat of Dragoman's own webhooks: the room events of an event stream.
func RenderWebhook(c persist.RoomChange) (messages []persist.WebhookMessage) {
	events := render(c.Event)
	switch e := c.Event.(type) {
	case bridge.Entered:
		is := viewOf(c.State)
		events = []streamEvent{{Kind: "room", Is: &is}}
	case bridge.Ended:
		events = []streamEvent{{Kind: "closed", Reason: "the room has ended"}}
		if e.Reason == bridge.ByLoss {
			events[0].Reason = "the room's node was lost"
		}
	}
	for _, e := range events {
		if body, err := json.Marshal(e); err == nil { // fails only for a year after 9999
			messages = append(messages, persist.WebhookMessage{Type: e.Kind, Body: body, Users: e.users()})
		}
	}
	return messages
}

// users returns the accounts of the participants that an event describes.
func (e streamEvent) users() (users []bridge.UserID) {
	if e.Participant != nil {
		return []bridge.UserID{bridge.UserID(e.Participant.User)}
	}
	if e.Is != nil {
		for _, p := range e.Is.Participants {
			users = append(users, bridge.UserID(p.User))
		}
	}
	return users
}
