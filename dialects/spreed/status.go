package spreed

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// Attributes by which the speakers of others know a session of this dialect.
const (
	attrStatus = "spreed/status" // JSON, as others are shown it
	attrRev    = "spreed/rev"
	attrTold   = "spreed/told" // the Rev of the last status that others were told; a Hello raises Rev only
	attrUa     = "spreed/ua"
	attrUser   = "spreed/user"
)

// Attributes that all dialects may show.
const (
	attrAvatar  = "avatar" // a URL
	attrMessage = "status" // a text
)

// maxStatus bounds what a status may take of a participant's attributes.
const maxStatus = bridge.MaxAttrs - 8<<10

// known are the parts of a status that mean something elsewhere (PROTOCOL.md 5.7).
type known struct {
	DisplayName  string `json:"displayName"`
	BuddyPicture string `json:"buddyPicture"`
	Message      string `json:"message"`
}

func knownOf(status json.RawMessage) (k known) {
	_ = json.Unmarshal(status, &k) // a status may be anything
	return k
}

// onStatus replaces the status (PROTOCOL.md 5.7). One that is too large to be stored is refused;
// the original server has no such bound.
func (s *speaker) onStatus(ctx context.Context, r wire.Request) error {
	if r.Status == nil {
		return nil
	}
	status, image, found := extract(r.Status.Status, func(i picture) string { return s.imageName(i) })
	if status = named(status); len(status) > maxStatus {
		return s.sendError(r.Iid, bridge.Errorf(bridge.BadRequest, "the status is longer than %d bytes", maxStatus))
	}
	if found {
		s.image = image
	}
	s.status = status
	s.rev++
	s.toldRev = s.rev
	return s.shareStatus(ctx)
}

// attrs is the session as its room knows it.
func (s *speaker) attrs() map[string]string {
	k := knownOf(s.status)
	return map[string]string{
		attrStatus: string(s.status), attrRev: strconv.FormatUint(s.rev, 10),
		attrTold: strconv.FormatUint(s.toldRev, 10),
		attrUa:   cut(bridge.SingleLine(s.ua), bridge.MaxName), attrUser: cut(s.user, bridge.MaxName),
		attrMessage: cut(k.Message, 1<<10), attrAvatar: s.avatar(k.BuddyPicture),
	}
}

// name is what the client calls itself.
func (s *speaker) name() string { return cut(knownOf(s.status).DisplayName, bridge.MaxName) }

// named returns the status with control characters removed from its displayName.
func named(status json.RawMessage) json.RawMessage {
	var fields map[string]json.RawMessage
	var name string
	if json.Unmarshal(status, &fields) != nil || json.Unmarshal(fields["displayName"], &name) != nil || bridge.SingleLine(name) == name {
		return status
	}
	value, err := json.Marshal(bridge.SingleLine(name))
	if err != nil {
		return status // texts always encode
	}
	fields["displayName"] = value
	changed, err := json.Marshal(fields)
	if err != nil {
		return status
	}
	return changed
}

// shareStatus sends the session's name and attributes to the room.
func (s *speaker) shareStatus(ctx context.Context) error {
	if s.at == nil {
		return nil
	}
	if err := s.at.session.Do(ctx, bridge.Rename{Name: s.name()}); err != nil {
		return s.reportFailure(err)
	}
	return s.reportFailure(s.at.session.Do(ctx, bridge.SetAttrs{Attrs: s.attrs()}))
}

// cut truncates s to at most limit bytes at a character boundary. A truncated result is a copy,
// so that it does not keep s alive.
func cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return strings.Clone(s[:limit])
}
