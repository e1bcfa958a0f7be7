package livekit

import (
	"regexp"
	"strings"

	"dragoman/bridge"
)

// compileOpenRooms compiles Config.OpenRooms. It returns nil if there is no pattern.
func compileOpenRooms(patterns []string) (*regexp.Regexp, error) {
	if len(patterns) == 0 {
		return nil, nil
	}
	quoted := make([]string, len(patterns))
	for i, p := range patterns {
		quoted[i] = strings.ReplaceAll(regexp.QuoteMeta(p), `\*`, `.*`)
	}
	return regexp.Compile(`^(?:` + strings.Join(quoted, "|") + `)$`)
}

// isOpen reports whether token holders may share a room with clients that have no credential.
func (d *server) isOpen(room bridge.RoomID) bool {
	return d.env.Dev || d.openRooms != nil && d.openRooms.MatchString(string(room))
}

// admitsTokens reports whether token holders, including agents and egresses, may enter a room.
func (d *server) admitsTokens(room bridge.Info) bool { return !room.Public || d.isOpen(room.ID) }

// withAccessRules adds the access rules of a room that a token or RoomService creates. As on a LiveKit
// server, only the roomAdmin grant makes a moderator.
func (d *server) withAccessRules(s bridge.Spec) bridge.Spec {
	s.Invited = !d.isOpen(s.ID)
	if !d.env.Dev {
		s.Default = bridge.Speaker
	}
	return s
}
