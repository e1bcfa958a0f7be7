package spreed

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// Participant attributes that describe a Spreed session to the other sessions' handlers.
const (
	attrStatus       = "spreed/status" // the status as other clients receive it, as JSON
	attrRev          = "spreed/rev"
	attrBroadcastRev = "spreed/told" // Rev of the last Status broadcast; a Hello increments only attrRev
	attrUa           = "spreed/ua"
	attrUser         = "spreed/user"
)

// Participant attributes that all dialects may display.
const (
	attrAvatar  = "avatar" // a URL
	attrMessage = "status" // the status message
)

// maxStatus is the maximum size of a status in bytes. It leaves room for the participant's other attributes.
const maxStatus = bridge.MaxAttrs - 8<<10

// statusFields are the fields of a status that other dialects use (PROTOCOL.md 5.7).
type statusFields struct {
	DisplayName  string `json:"displayName"`
	BuddyPicture string `json:"buddyPicture"`
	Message      string `json:"message"`
}

func parseStatus(status json.RawMessage) (k statusFields) {
	_ = json.Unmarshal(status, &k) // a status may be any JSON value
	return k
}

// onStatus replaces the status (PROTOCOL.md 5.7). One that is too large to be stored is refused;
// the original server has no such bound.
func (h *connHandler) onStatus(ctx context.Context, r wire.Request) error {
	if r.Status == nil {
		return nil
	}
	status, image, found := extractPicture(r.Status.Status, func(i picture) string { return h.imageName(i) })
	if status = sanitizeName(status); len(status) > maxStatus {
		return h.sendError(r.Iid, bridge.Errorf(bridge.BadRequest, "the status is longer than %d bytes", maxStatus))
	}
	if found {
		h.image = image
	}
	h.status = status
	h.hasStatus = true
	h.rev++
	h.broadcastRev = h.rev
	return h.shareStatus(ctx)
}

// attrs returns the session's participant attributes.
func (h *connHandler) attrs() map[string]string {
	k := parseStatus(h.status)
	return map[string]string{
		attrStatus: string(h.status), attrRev: strconv.FormatUint(h.rev, 10),
		attrBroadcastRev: strconv.FormatUint(h.broadcastRev, 10),
		attrUa:           bridge.Truncate(bridge.SingleLine(h.ua), bridge.MaxName), attrUser: bridge.Truncate(h.user, bridge.MaxName),
		attrMessage: bridge.Truncate(k.Message, 1<<10), attrAvatar: h.avatarURL(k.BuddyPicture),
	}
}

// name returns the client's display name.
func (h *connHandler) name() string {
	return bridge.Truncate(parseStatus(h.status).DisplayName, bridge.MaxName)
}

// sanitizeName returns the status with control characters removed from its displayName.
func sanitizeName(status json.RawMessage) json.RawMessage {
	var fields map[string]json.RawMessage
	var name string
	if json.Unmarshal(status, &fields) != nil || json.Unmarshal(fields["displayName"], &name) != nil || bridge.SingleLine(name) == name {
		return status
	}
	value, err := json.Marshal(bridge.SingleLine(name))
	if err != nil {
		return status // encoding a string cannot fail
	}
	fields["displayName"] = value
	changed, err := json.Marshal(fields)
	if err != nil {
		return status
	}
	return changed
}

// withDisplayName returns a client's status with its name in the room, which a moderator may have changed.
func withDisplayName(status, name string) json.RawMessage {
	raw := json.RawMessage(status)
	if name == "" || strings.Contains(status, `"displayName":"`+name+`"`) { // the usual case needs no decoding
		return raw
	}
	if bridge.Truncate(parseStatus(raw).DisplayName, bridge.MaxName) == name {
		return raw
	}
	var fields map[string]any
	if json.Unmarshal(raw, &fields) != nil || fields == nil {
		fields = map[string]any{}
	}
	fields["displayName"] = name
	changed, err := json.Marshal(fields)
	if err != nil {
		return raw // encoding decoded values cannot fail
	}
	return changed
}

// restoreStatus continues the status of a resumed membership, because a page sends its own only after a second. previous
// is nil if the membership was on another node.
func (h *connHandler) restoreStatus(self bridge.Participant, previous *meeting) {
	status := self.Attrs[attrStatus]
	if h.hasStatus || status == "" {
		return
	}
	h.status = json.RawMessage(status)
	h.hasStatus = true
	h.broadcastRev, _ = strconv.ParseUint(self.Attrs[attrBroadcastRev], 10, 64) // written by attrs
	if previous != nil {
		h.image = previous.handler.image
	}
}

// shareStatus sends the session's name and attributes to the room.
func (h *connHandler) shareStatus(ctx context.Context) error {
	var session *bridge.Session
	switch {
	case h.meeting != nil:
		session = h.meeting.session
	case h.waiting != nil: // the web client may send its first Status after Hello
		session = h.waiting.session
	default:
		return nil
	}
	if h.hasStatus { // otherwise the room may have restored the name
		if err := session.Do(ctx, bridge.Rename{Name: h.name()}); err != nil {
			return h.reportFailure(err)
		}
	}
	return h.reportFailure(session.Do(ctx, bridge.SetAttrs{Attrs: h.attrs()}))
}
