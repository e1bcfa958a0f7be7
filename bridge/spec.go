package bridge

import (
	"cmp"
	"maps"
	"time"
)

// prepareSpec fills a Spec with defaults and validates it.
func prepareSpec(s, usual Spec) (Spec, error) {
	id, err := Normalize(string(s.ID))
	if err != nil {
		return s, err
	}
	s.ID = id
	s.Title, s.About = SingleLine(cmp.Or(s.Title, usual.Title)), cmp.Or(s.About, usual.About)
	s.Default = cmp.Or(s.Default, usual.Default)
	s.Max, s.MaxBitrate = cmp.Or(s.Max, usual.Max), cmp.Or(s.MaxBitrate, usual.MaxBitrate)
	s.Limit = cmp.Or(s.Limit, usual.Limit)
	s.NeverJoined = cmp.Or(s.NeverJoined, usual.NeverJoined, DefaultNeverJoined)
	s.EmptyTimeout = cmp.Or(s.EmptyTimeout, usual.EmptyTimeout, DefaultEmptyTimeout)
	s.KeepChat = cmp.Or(s.KeepChat, usual.KeepChat)
	s.WaitingRoom = s.WaitingRoom || usual.WaitingRoom
	s.NoHands, s.NoChat = s.NoHands || usual.NoHands, s.NoChat || usual.NoChat
	s.Keep, s.Unlisted = s.Keep || usual.Keep, s.Unlisted || usual.Unlisted
	s.Home = cmp.Or(s.Home, usual.Home)
	if s.Secrets == nil {
		s.Secrets = usual.Secrets
	}
	if s.Attrs == nil {
		s.Attrs = usual.Attrs
	}
	s.Attrs = maps.Clone(s.Attrs)
	if s.Secrets, err = checkSecrets(s.Secrets); err != nil {
		return s, err
	}
	return s, checkSpec(s)
}

// Info returns the public state of a room that has not been created yet.
func (s Spec) Info() Info {
	secured := make(map[Role]bool, len(s.Secrets))
	for role, secret := range s.Secrets {
		if secret != "" {
			secured[role] = true
		}
	}
	return Info{
		ID: s.ID, Title: s.Title, About: s.About, Secured: secured, Max: s.Max, Ends: s.Ends,
		WaitingRoom: s.WaitingRoom, Hands: !s.NoHands, Chat: !s.NoChat,
		MaxBitrate: s.MaxBitrate, Unlisted: s.Unlisted, Home: s.Home, Attrs: s.Attrs,
		Invited: s.Invited, Users: s.Users, Public: s.Public(),
	}
}

// Public reports whether a client created the room and it requires neither an invitation nor an
// account. Its passwords do not count, because any client could have chosen them.
func (s Spec) Public() bool { return s.Maker.Client && !s.Keep && !s.Invited && !s.Users }

func checkSpec(s Spec) error {
	switch {
	case s.Default > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case s.Max < 0 || s.MaxBitrate < 0:
		return Errorf(BadRequest, "the room's limits must not be negative")
	case s.Limit < 0 || s.NeverJoined < 0 || s.EmptyTimeout < 0:
		return Errorf(BadRequest, "the room's durations must not be negative")
	case s.KeepChat < 0 || s.KeepChat > MaxKeepChat:
		return Errorf(BadRequest, "a room can store at most %d chat messages", MaxKeepChat)
	case !s.Ends.IsZero() && !s.Ends.After(time.Now()):
		return Errorf(BadRequest, "the end time is in the past")
	}
	if err := checkAttrs(s.Attrs, MaxAttrs); err != nil {
		return err
	}
	return checkTexts(s.Title, s.About)
}

// Default timeouts of rooms.
const (
	// DefaultNeverJoined is how long an unused room waits for its first participant
	// (dialects/ahoy/PROTOCOL.md 8.5).
	DefaultNeverJoined = 10 * time.Minute
	// DefaultEmptyTimeout is how long a room outlives its last participant (dialects/ahoy/PROTOCOL.md
	// 8.5).
	DefaultEmptyTimeout = 2 * time.Minute
)
