package bridge

// AttrNoWebhooks is the attribute of a room that no webhook reports, such as the temporary room of a replay. Only the admin
// API sets it. Breakout rooms inherit it.
const AttrNoWebhooks = "no-webhooks"

// HasWebhooks reports whether webhooks report the room and its recordings.
func (i Info) HasWebhooks() bool { return i.Attrs[AttrNoWebhooks] == "" }
