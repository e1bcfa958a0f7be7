package api

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// CompilePatterns compiles room names in which * matches any text. It returns nil if there is no pattern.
func CompilePatterns(patterns []string) (*regexp.Regexp, error) {
	if len(patterns) == 0 {
		return nil, nil
	}
	quoted := make([]string, len(patterns))
	for i, p := range patterns {
		quoted[i] = strings.ReplaceAll(regexp.QuoteMeta(p), `\*`, `.*`)
	}
	return regexp.Compile(`^(?:` + strings.Join(quoted, "|") + `)$`)
}

// Rooms gives token holders access to rooms.
type Rooms struct {
	Host bridge.Host
	Dev  bool           // in development mode all rooms are open
	Open *regexp.Regexp // nil if no room is open

	OwnOnly    bool                // dialects.livekit.own_rooms_only
	LogRefusal func(bridge.RoomID) // required with OwnOnly
}

// InScope reports whether applications may see, hear of and control a room. A breakout room follows its main room.
func (r Rooms) InScope(room bridge.Info) bool {
	return !r.OwnOnly || room.Realm == bridge.TokenRealm || r.matchesOpen(cmp.Or(room.Parent, room.ID))
}

// CheckScope returns Forbidden if a room exists and is not InScope.
func (r Rooms) CheckScope(ctx context.Context, room bridge.RoomID) error {
	if !r.OwnOnly || r.matchesOpen(room) {
		return nil
	}
	info, err := r.Host.Lookup(ctx, room)
	if err == nil && !r.InScope(info) {
		r.LogRefusal(room)
		return bridge.Errorf(bridge.Forbidden, "the room is closed to applications (dialects.livekit.own_rooms_only): "+
			"use another name, or ask the operator to list it in dialects.livekit.open_rooms")
	}
	return bridge.IgnoreCode(err, bridge.NotFound)
}

// ErrNoRoom returns the error for a room that is not InScope. It equals that for a missing room.
func ErrNoRoom() error { return bridge.Errorf(bridge.NotFound, "there is no such room") }

func (r Rooms) matchesOpen(room bridge.RoomID) bool {
	return r.Open != nil && r.Open.MatchString(string(room))
}

// IsOpen reports whether token holders may share a room with clients that have no credential.
func (r Rooms) IsOpen(room bridge.RoomID) bool {
	return r.Dev || r.matchesOpen(room)
}

// AdmitsTokens reports whether token holders, including agents and egresses, may enter a room.
func (r Rooms) AdmitsTokens(room bridge.Info) bool {
	return r.InScope(room) && (!room.Public || r.IsOpen(room.ID))
}

// WithAccessRules adds the access rules of a room that a token or RoomService creates. As on a LiveKit
// server, only the roomAdmin grant makes a moderator.
func (r Rooms) WithAccessRules(s bridge.Spec) bridge.Spec {
	s.Realm, s.Invited = bridge.TokenRealm, !r.IsOpen(s.ID)
	if !r.Dev {
		s.Default = bridge.Speaker
	}
	return s
}

// AsModerator joins a room as a hidden moderator, calls f, and leaves. It acts for an application, so the room must be InScope.
func (r Rooms) AsModerator(ctx context.Context, room bridge.RoomID, f func(*bridge.Session) error) error {
	return r.AsModeratorOf(ctx, room, nil, f)
}

// AsModeratorOf is AsModerator for an f that needs only a selection of the participants; see bridge.JoinRequest.Only.
func (r Rooms) AsModeratorOf(ctx context.Context, room bridge.RoomID, only *bridge.Selection, f func(*bridge.Session) error) error {
	req := bridge.ServiceRequest(room, Name)
	req.Only = only
	return bridge.WithSession(ctx, r.Host, req, func(x *bridge.Session) error {
		if err := r.checkRunning(x.At.Room, room); err != nil {
			return err
		}
		return f(x)
	})
}

// ReadMembers is bridge.Host.ReadMembers for an application, so the room must be InScope.
func (r Rooms) ReadMembers(ctx context.Context, room bridge.RoomID, only *bridge.Selection) (bridge.Snapshot, error) {
	if err := (bridge.JoinRequest{Room: room}).Check(); err != nil {
		return bridge.Snapshot{}, err
	}
	at, err := r.Host.ReadMembers(ctx, room, only)
	if err == nil {
		err = r.checkRunning(at.Room, room)
	}
	if err != nil {
		return bridge.Snapshot{}, err
	}
	return at, nil
}

func (r Rooms) checkRunning(info bridge.Info, room bridge.RoomID) error {
	if r.InScope(info) {
		return nil
	}
	r.LogRefusal(room)
	return ErrNoRoom()
}

// Do runs one command with AsModerator.
func (r Rooms) Do(ctx context.Context, room bridge.RoomID, c bridge.Command) error {
	return r.AsModeratorOf(ctx, room, &bridge.Selection{}, func(x *bridge.Session) error { return x.Do(ctx, c) })
}

// RoomInfo converts a room's state to a livekit.Room.
func RoomInfo(r bridge.Info) *livekit.Room {
	return &livekit.Room{
		Sid: RoomSID(r), Name: string(r.ID), Metadata: r.About, CreationTime: r.Created.Unix(), CreationTimeMs: r.Created.UnixMilli(),
		NumParticipants: uint32(r.Members), MaxParticipants: uint32(r.Max), ActiveRecording: r.Recording,
		EmptyTimeout: uint32(r.NeverJoined / time.Second), DepartureTimeout: uint32(r.EmptyTimeout / time.Second),
	}
}

// The default timeouts of a LiveKit server's rooms, in seconds.
const (
	defaultEmptyTimeout     = 300
	defaultDepartureTimeout = 20
)

// RoomSpec returns the specification of a room that a join or RoomService creates.
func RoomSpec(id bridge.RoomID, c *livekit.RoomConfiguration) bridge.Spec {
	return bridge.Spec{
		ID: id, Settings: bridge.Settings{About: c.GetMetadata(), Max: int(c.GetMaxParticipants())}, LongAbout: true,
		NeverJoined:  time.Duration(cmp.Or(c.GetEmptyTimeout(), defaultEmptyTimeout)) * time.Second,
		EmptyTimeout: time.Duration(cmp.Or(c.GetDepartureTimeout(), defaultDepartureTimeout)) * time.Second,
	}
}
