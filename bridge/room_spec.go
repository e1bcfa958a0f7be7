package bridge

import (
	"cmp"
	"maps"
	"reflect"
	"time"
)

// prepareSpec fills a Spec with defaults and validates it.
func prepareSpec(s, usual Spec) (Spec, error) {
	id, err := Normalize(string(s.ID))
	if err != nil {
		return s, err
	}
	s.ID = id
	if s.Parent == "" { // a breakout group has the settings of its main room
		fillZeroFields(reflect.ValueOf(&s).Elem(), reflect.ValueOf(usual))
	}
	s.Title = SingleLine(s.Title)
	s.NeverJoined, s.EmptyTimeout = cmp.Or(s.NeverJoined, DefaultNeverJoined), cmp.Or(s.EmptyTimeout, DefaultEmptyTimeout)
	s.Attrs = maps.Clone(s.Attrs)
	if s.Secrets, err = checkSecrets(s.Secrets); err != nil {
		return s, err
	}
	s.dropOwner()
	if s.DefinedSecrets == nil {
		s.defineSecrets()
	}
	return s, checkSpec(s)
}

func fillZeroFields(to, from reflect.Value) {
	for f, v := range to.Fields() {
		if f.Anonymous {
			fillZeroFields(v, from.FieldByIndex(f.Index))
		} else if v.IsZero() {
			v.Set(from.FieldByIndex(f.Index))
		}
	}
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
		ID: s.ID, Settings: s.Settings, Secured: secured, Ends: s.Ends, Attrs: s.Attrs,
		Invited: s.Invited, Users: s.Users, Public: s.Public(), NeverJoined: s.NeverJoined, EmptyTimeout: s.EmptyTimeout,
		Parent: s.Parent, Realm: s.realm(), Keep: s.Keep, HidesEarlierChat: s.HidesEarlierChat, OpenAddress: s.OpenAddress,
	}
}

// Public reports whether a client created the room and it requires neither an invitation nor an
// account. Its passwords do not count, because any client could have chosen them.
func (s Spec) Public() bool { return s.Creator.Client && !s.Keep && !s.Invited && !s.Users }

func checkSpec(s Spec) error {
	switch {
	case s.Default > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case s.Limit < 0 || s.NeverJoined < 0 || s.EmptyTimeout < 0:
		return Errorf(BadRequest, "the room's durations must not be negative")
	case s.KeepChat < 0 || s.KeepChat > MaxKeepChat:
		return Errorf(BadRequest, "a room can store at most %d chat messages", MaxKeepChat)
	case !ValidConsentRule(s.Consent):
		return Errorf(BadRequest, "the consent rule must be ask or notice")
	case len(s.NegativeKeys()) > 0:
		return Errorf(BadRequest, "the room's limits must not be negative")
	case !s.Ends.IsZero() && !s.Ends.After(time.Now()):
		return Errorf(BadRequest, "the end time is in the past")
	}
	if err := checkAttrs(s.Attrs, MaxAttrs); err != nil {
		return err
	}
	return checkTexts(s.Title, s.About, s.LongAbout)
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
