package client

import (
	"context"
	"encoding/json"
	"errors"
)

// Credentials admit the LiveKit connection of a client with Config.LiveKit.
type Credentials struct {
	URL   string `json:"public_url"`
	Token string `json:"token"`
}

// Credentials returns those in join_success or livekit/credentials. They are zero for any other message.
func (m Message) Credentials() Credentials {
	var p struct {
		Credentials
		LiveKit Credentials
	}
	if json.Unmarshal(m.Raw, &p) == nil && m.Name == "credentials" {
		return p.Credentials
	}
	return p.LiveKit
}

// RequestCredentials requests new credentials. The message livekit/credentials follows.
func (c *Client) RequestCredentials(ctx context.Context) error {
	return c.Act(ctx, "livekit", "create_new_access_token", nil)
}

// checkLiveKitJoin fails where the web frontend 2.8 throws an exception (PROTOCOL.md 13.8).
func checkLiveKitJoin(raw json.RawMessage) error {
	var j struct {
		LiveKit map[string]any
		Chat    struct {
			History struct{ Messages []any } `json:"room_history"`
		}
	}
	if json.Unmarshal(raw, &j) != nil || j.Chat.History.Messages == nil || j.LiveKit["microphone_restriction_state"] == nil {
		return errors.New("join_success lacks chat.room_history.messages or livekit.microphone_restriction_state")
	}
	return nil
}
