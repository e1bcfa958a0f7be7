package bridge

import (
	"cmp"
	"context"
	"reflect"
	"strings"
	"time"
)

// Settings holds the settings of a room that an operator chooses. Spec, Info, the configuration and the admin API
// embed it, so it must not contain a Secret. README.md describes how to add a field.
//
// A field's JSON name is its key in the store, the configuration, the admin API and the command line, and its
// comment is its description in the manual. The tag reload:"empty" marks a setting that Configure does not change.
type Settings struct {
	// Display title of the room. Empty: the name.
	Title string `json:"title"`
	// Description shown to participants. Empty: none.
	About string `json:"about"`
	// Role of participants who give no password. Empty: speaker. One of: listener, speaker, moderator.
	Default Role `json:"default_role,omitempty" yaml:"default_role" reload:"empty"`
	// Maximum number of concurrent participants. 0: 5000.
	Max int `json:"max"`
	// Maximum duration of a meeting, counted from the first join, such as 1h30m. 0: no limit.
	Limit time.Duration `json:"limit,omitempty" reload:"empty"`
	// Hold joining participants in a waiting room until a moderator admits them.
	WaitingRoom bool `json:"waiting_room"`
	// Disable chat.
	NoChat bool `json:"no_chat,omitempty"`
	// Disable hand raising.
	NoHands bool `json:"no_hands,omitempty"`
	// Number of chat messages stored for late joiners, at most 1000. They survive a restart. 0: none.
	KeepChat int `json:"keep_chat,omitempty" reload:"empty"`
	// Maximum video bitrate of each participant, in bit/s. 0: the dialect's limit, or else media.max_bitrate.
	MaxBitrate int `json:"max_bitrate" reload:"empty"`
	// Hide the room from room lists.
	Unlisted bool `json:"unlisted" reload:"empty"`
	// LiveKit server to federate this room with: NAME or NAME/REMOTE_ROOM, where NAME is a livekit[].name. Empty:
	// livekit[].rooms decides.
	Home string `json:"home,omitempty" reload:"empty"`
	// Participants that a recording includes: with ask only those who consent, with notice all except those who
	// object. Empty: notice. One of: ask, notice.
	Consent string `json:"consent,omitempty" reload:"empty"`
	// Record every meeting from the first join.
	AutoRecord bool `json:"auto_record,omitempty"`
}

const keyWaitingRoom = "waiting_room"

func settingKey(f reflect.StructField) string {
	key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return key
}

// NegativeKeys returns the keys of the numbers and durations that are negative, and therefore invalid.
func (s Settings) NegativeKeys() (keys []string) {
	for f, v := range reflect.ValueOf(s).Fields() {
		if v.CanInt() && v.Int() < 0 {
			keys = append(keys, settingKey(f))
		}
	}
	return keys
}

// Reconfigured returns s as Configure{next} leaves it, and the keys that still differ from next.
func (s Settings) Reconfigured(next Settings) (_ Settings, deferred []string) {
	for f, v := range reflect.ValueOf(&next).Elem().Fields() {
		if old := reflect.ValueOf(s).FieldByIndex(f.Index); f.Tag.Get("reload") == "empty" && !v.Equal(old) {
			v.Set(old)
			deferred = append(deferred, settingKey(f))
		}
	}
	return next, deferred
}

// configure replaces the settings. A description above MaxAbout needs longAbout, unless it is unchanged.
func (r *room) configure(m *member, next Settings, longAbout bool) error {
	s, _ := r.spec.Reconfigured(next)
	s.Title = SingleLine(s.Title)
	if err := cmp.Or(m.checkPermission(Managing), checkSpec(Spec{Settings: s, LongAbout: longAbout || s.About == r.spec.About})); err != nil {
		return err
	}
	if err := r.checkMemory(len(s.About) - len(r.spec.About)); err != nil {
		return err
	}
	// These two settings also act on the participants.
	if err := cmp.Or(SetWaitingRoom{On: s.WaitingRoom}.apply(r, m), AllowHands{On: !s.NoHands}.apply(r, m)); err != nil {
		return err
	}
	if s.NoChat != r.spec.NoChat {
		r.decided.ChatSpares = decide(r, false)
	}
	if s != r.spec.Settings {
		r.spec.Settings, r.spec.LongAbout = s, len(s.About) > MaxAbout
		r.changes.mark()
		r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	}
	return nil
}

func (c Lock) apply(r *room, m *member) error {
	if err := r.setSwitch(m, func() { r.lock.rejoining = nil }, &r.lock.on, c.On); err != nil {
		return err
	}
	if c.On { // also without a change, because another copy of the room may differ
		r.decided.Locked = r.stamp()
	} else {
		r.decided.Unlocked = r.stamp()
	}
	r.noteRestriction(&r.current.LockedIn, m, c.On)
	return nil
}

func (c AllowHands) apply(r *room, m *member) error {
	return r.setSwitch(m, func() {
		if !c.On {
			r.lowerHands(r.members.order, m.actorID())
		}
	}, &r.spec.NoHands, !c.On)
}

// setSwitch sets a boolean room setting. If the value changes, it broadcasts RoomChanged and calls then, which may
// be nil.
func (r *room) setSwitch(m *member, then func(), what *bool, on bool) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if *what == on {
		return nil
	}
	*what = on
	r.changes.mark()
	r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	if then != nil {
		then()
	}
	return nil
}

func (c SetSecrets) apply(r *room, m *member) error {
	if err := r.checkSharedRight(m, Managing); err != nil {
		return err
	}
	if c.Secrets[Moderator] != "" && r.spec.isUnowned() {
		return Errorf(Forbidden, "this room cannot have a moderator password").WithReason("refusal.forbidden")
	}
	secrets, err := checkSecrets(c.Secrets)
	if err == nil && !m.isService() {
		secrets, err = r.spec.withDefinedSecrets(m, secrets)
	}
	if err != nil || c.IfRedefined && r.spec.defines(secrets) {
		return err
	}
	r.spec.Secrets = secrets
	r.secretsVersion++
	r.decided.Secrets = r.stamp()
	if m.isService() {
		r.spec.defineSecrets()
		r.spec.Revision.Secrets = r.decided.Secrets
	}
	r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	return nil
}

func (c Describe) apply(r *room, m *member) error {
	s := r.spec.Settings
	s.Title, s.About = *cmp.Or(c.Title, &s.Title), *cmp.Or(c.About, &s.About)
	if err := r.configure(m, s, c.LongAbout); err != nil || !c.Defines {
		return err
	}
	d := r.defined
	d.Title, d.About = SingleLine(*cmp.Or(c.Title, &d.Title)), *cmp.Or(c.About, &d.About)
	r.setDefined(d)
	return nil
}

func (c SetEnd) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	now := time.Now()
	if !c.At.IsZero() && !c.At.After(now) {
		return Errorf(BadRequest, "the end time is in the past")
	}
	if !c.At.Equal(r.ends) {
		r.setEnd(c.At, now)
		r.broadcast(Ending(c))
	}
	return nil
}

func (c SetMax) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if c.Max < 0 {
		return Errorf(BadRequest, "the maximum number of participants must not be negative")
	}
	s := r.spec.Settings
	s.Max = c.Max
	return r.configure(m, s, false)
}

func (c CloseRoom) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	why := c.Reason
	if why == ByWish {
		why = ByEnd
	}
	if m.isService() {
		r.end(why)
	} else {
		r.endMeeting(why)
	}
	switch {
	case why == ByShutdown, c.ThisCopy:
	case r.over:
		r.decided.Closed = r.stamp()
	default:
		r.decided.Ended, r.decided.Removals = r.stamp(), nil
	}
	if r.over {
		r.followUp = func(context.Context) { <-r.quit } // the name is free when the command returns
	}
	return nil
}
