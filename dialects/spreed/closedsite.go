package spreed

import (
	"cmp"
	"maps"
	"slices"

	"dragoman/bridge"
)

// A closed site requires an access code or an account of its Spreed clients. Other dialects admit strangers only if
// the operator lets those create rooms.

// attrCreatorHasCode marks a room whose creator has presented an access code, and so may choose its PIN.
const attrCreatorHasCode = Name + "/creator-has-code"

// siteRules derives the access rules of rooms from the configuration.
type siteRules struct {
	cfg   Config
	names roomNamer
}

// isClosed reports whether Spreed clients need an access code or an account, at least outside Users.PublicRooms.
func (c *Config) isClosed() bool {
	return len(c.Codes) > 0 || c.Users.Enabled && c.Users.AuthorizeRoomJoin
}

// RestrictingKey returns the path of a key that requires an access code or an account for creating rooms, or "".
func (c *Config) RestrictingKey() string {
	switch {
	case len(c.Codes) > 0:
		return "dialects.spreed.codes"
	case c.isClosed():
		return "dialects.spreed.users.authorize_room_join"
	case c.Users.Enabled && c.Users.AuthorizeRoomCreation:
		return "dialects.spreed.users.authorize_room_creation"
	}
	return ""
}

// closedBy is the dialects.Policy.ClosedBy.
func (s *siteRules) closedBy(room bridge.RoomID) string {
	k := roomKey{Name: string(room)}
	if room == FrontPageRoom {
		k.Name = ""
	}
	if !s.closes(k) {
		return ""
	}
	return s.cfg.RestrictingKey()
}

func (s *siteRules) closes(k roomKey) bool { return len(s.cfg.Codes) > 0 || s.needsAccount(k, false) }

// needsAccount reports whether only users may join a room, or create it.
func (s *siteRules) needsAccount(k roomKey, create bool) bool {
	u := s.cfg.Users
	return u.Enabled && (u.AuthorizeRoomJoin || u.AuthorizeRoomCreation && create) && !s.names.isPublic(k)
}

// newSpec returns the spec of a room that a Spreed client creates.
func (s *siteRules) newSpec(t joinAttempt) *bridge.Spec {
	spec := &bridge.Spec{Users: s.needsAccount(t.key, false), Secrets: pinSecrets(cmp.Or(t.secret, s.defaultSecret()))}
	if len(s.cfg.Codes) > 0 {
		markRoom(spec, attrCreatorHasCode)
	}
	if randomName.MatchString(t.key.Name) {
		markRoom(spec, bridge.AttrSecretName)
	}
	return spec
}

// listCommonKeys returns the keys under which a room is the default room or the global room.
func (s *siteRules) listCommonKeys(room bridge.RoomID) (keys []roomKey) {
	if s.names.isNamed(room, s.cfg.DefaultRoom) {
		keys = append(keys, roomKey{})
	}
	if s.names.isNamed(room, s.cfg.GlobalRoom) {
		keys = append(keys, roomKey{Name: s.cfg.GlobalRoom})
	}
	return keys
}

// isCommonRoom is the dialects.Policy.IsCommonRoom.
func (s *siteRules) isCommonRoom(room bridge.RoomID) bool { return len(s.listCommonKeys(room)) > 0 }

// restrictRoom is the dialects.Policy.RestrictRoom. The default room and the global room get the site's rules, whichever
// client comes first. On a closed site, none of that client's passwords remain.
func (s *siteRules) restrictRoom(spec bridge.Spec) bridge.Spec {
	if keys := s.listCommonKeys(spec.ID); len(keys) > 0 {
		needsAccount := slices.ContainsFunc(keys, func(k roomKey) bool { return s.needsAccount(k, false) })
		lacksCode := len(s.cfg.Codes) > 0 && spec.Attrs[attrCreatorHasCode] == ""
		if needsAccount && !spec.Users || lacksCode {
			spec = bridge.Spec{ID: spec.ID, Creator: spec.Creator, Secrets: pinSecrets(s.defaultSecret())}
		}
		// No moderator could undo the opener's waiting room, maximum, time limit or exclusion of guests.
		spec.Settings, spec.Users = bridge.Settings{}, needsAccount
		markRoom(&spec, bridge.AttrCommonRoom)
	}
	if s.names.isNamed(spec.ID, s.cfg.GlobalRoom) || hasRandomName(spec) {
		markRoom(&spec, bridge.AttrSecretName)
	}
	return spec
}

// markRoom sets an attribute. It copies the map, which other specs may share.
func markRoom(spec *bridge.Spec, attr string) {
	attrs := map[string]string{attr: "1"}
	maps.Copy(attrs, spec.Attrs)
	spec.Attrs = attrs
}

// admitsByName reports whether a room's own rules require no credential. A breakout room has no rules of its own.
func admitsByName(room bridge.Info) bool {
	return room.Parent == "" && !room.Invited && !room.Users && room.RoleWithoutPassword() != bridge.NoRole
}

// noteOpenRoom notifies a user of a closed site if strangers can enter the room.
func (m *meeting) noteOpenRoom() error {
	h := m.handler
	expectsClosed := len(h.cfg.Codes) > 0 || h.cfg.isClosed() && h.user != ""
	reachable := h.env.GuestsByName || !h.closes(m.key)
	if !h.cfg.Notes || !expectsClosed || !reachable || !admitsByName(m.room) {
		return nil
	}
	return m.sendNotice(bridge.NewNotice("notice.spreed.openRoom"))
}
