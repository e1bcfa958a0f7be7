package asn

import (
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
	"dragoman/dialects/asn/rose"
)

// conference is a scheduled meeting, a stored room, a running room, or several of these.
type conference struct {
	id      bridge.RoomID
	meeting *persist.Entry      // nil if not scheduled
	stored  *persist.StoredRoom // nil if no room is stored
	live    *bridge.Info        // nil if the room is not running
}

// findConference looks up a conference. A missing conference is not an error.
func (srv *server) findConference(ctx context.Context, id bridge.RoomID) (c conference, err error) {
	c.id = id
	x, err := srv.env.Store.Meetings().OfRoom(ctx, id, persist.AccountID{})
	if err == nil {
		c.meeting, c.stored = &x, &x.Room
	} else if bridge.CodeOf(err) != bridge.NotFound {
		return c, err
	}
	if c.stored == nil {
		r, err := srv.env.Store.Rooms().Get(ctx, id)
		if err == nil {
			c.stored = &r
		} else if bridge.CodeOf(err) != bridge.NotFound {
			return c, err
		}
	}
	info, err := srv.env.Host.Lookup(ctx, id)
	if err == nil {
		c.live = &info
	} else if bridge.CodeOf(err) != bridge.NotFound {
		return c, err
	}
	return c, nil
}

// info returns the room's current rules. They are empty if the room is neither running nor stored.
func (c conference) info() bridge.Info {
	switch {
	case c.live != nil:
		return *c.live
	case c.stored != nil:
		return c.stored.Spec.Info()
	}
	return bridge.Info{}
}

// hasEnded reports whether the meeting was cancelled, or its end time has passed and its room is not running
// (PROTOCOL.md 8.3).
func (c conference) hasEnded(now time.Time) bool {
	return c.meeting != nil && (c.meeting.Cancelled || c.live == nil && endHasPassed(c.meeting.Meeting, now))
}

// endHasPassed reports whether the end time of a meeting has passed.
func endHasPassed(m persist.Meeting, now time.Time) bool {
	switch {
	case m.Timeless:
		return false
	case len(m.Recurrence) > 0:
		end := series.LastEnd(m)
		return !end.IsZero() && !end.After(now)
	}
	return !m.Ends.At.After(now)
}

// withDefaults fills the unset fields of a spec from Config.Room.
func (srv *server) withDefaults(s bridge.Spec) bridge.Spec {
	if s.Max == 0 {
		s.Max = srv.cfg.Room.MaxMember
	}
	if s.MaxBitrate == 0 {
		s.MaxBitrate = srv.cfg.Room.MaxVideoBitrate * 1000
	}
	if s.EmptyTimeout == 0 {
		s.EmptyTimeout = srv.cfg.Room.EmptyTimeout
	}
	return s
}

// moderatorSecret derives the moderator password of a room. It is never sent to a client. Because the room has
// this password, participants who join without it are plain users, in every dialect.
func (srv *server) moderatorSecret(id bridge.RoomID) bridge.Secret {
	return bridge.Secret(hex.EncodeToString(srv.env.IDs.Key("asn-room\x00" + string(id))[:16]))
}

// organizes reports whether the account is the meeting's creator or organizer.
func organizes(m persist.Meeting, a account) bool {
	return !m.Creator.IsZero() && m.Creator == a.id() || sameMail(m.Organizer.Mail, a.Mail)
}

// moderates reports whether the account is the organizer, an attendee with the moderator role, or the owner of a
// stored room without a meeting.
func (c conference) moderates(a account) bool {
	if c.meeting != nil {
		return moderates(c.meeting.Meeting, a)
	}
	return c.stored != nil && !c.stored.Creator.IsZero() && c.stored.Creator == a.id()
}

func moderates(m persist.Meeting, a account) bool {
	if organizes(m, a) {
		return true
	}
	return slices.ContainsFunc(m.Attendees, func(x persist.Attendee) bool { return x.Role == bridge.Moderator && isAttendee(x, a) })
}

// isAttendee reports whether an attendee is the account, by its ID or its trusted mail address.
func isAttendee(x persist.Attendee, a account) bool {
	return !x.Account.IsZero() && x.Account == a.id() || sameMail(x.Mail, a.Mail)
}

// invites reports whether the account needs neither an invitation code nor the password, as in k3k.
func (c conference) invites(a account) bool {
	return a.known() && (c.moderates(a) ||
		c.meeting != nil && slices.ContainsFunc(c.meeting.Attendees, func(x persist.Attendee) bool { return isAttendee(x, a) }))
}

// grantOf returns the grant of an attendee, or else that of the token.
func (c conference) grantOf(j joiner) bridge.Grant {
	a := j.account
	if !c.invites(a) {
		return j.grant
	}
	if m := c.meeting; m != nil && !organizes(m.Meeting, a) {
		if i := slices.IndexFunc(m.Attendees, func(x persist.Attendee) bool { return isAttendee(x, a) }); i >= 0 {
			return m.Attendees[i].Grant(m.Meeting)
		}
	}
	j.grant.Kind = bridge.GrantInvitation
	return j.grant
}

func sameMail(a, b string) bool { return a != "" && strings.EqualFold(a, b) }

// requestToken handles asnRequestAuthToken.
func (c *caller) requestToken(ctx context.Context, a *rose.RequestAuthTokenArgument) (outcome, error) {
	claims, err := c.requireUser(ctx, nil)
	if err != nil {
		return outcome{}, err
	}
	if err := rose.Check(a); err != nil {
		return outcome{}, err
	}
	if a.ConferenceID != nil {
		if claims.Conference, err = c.checkTokenConference(ctx, *a.ConferenceID, claims.account()); err != nil {
			return outcome{}, err
		}
		claims.Requested = true
	}
	life := c.server.tokenLife(claims.account())
	token, err := MakeToken(c.server.env.IDs, claims, life)
	if err != nil {
		return outcome{}, err
	}
	return outcome{value: &rose.RequestAuthTokenResult{
		Token: token, ValidTo: time.Now().Add(life).Truncate(time.Second), TargetURL: c.targetURL(),
	}}, nil
}

// checkTokenConference checks that the account may bind a token to the conference, and returns the room ID.
func (c *caller) checkTokenConference(ctx context.Context, text string, who account) (bridge.RoomID, error) {
	id, err := bridge.Normalize(text)
	if err != nil {
		return "", err
	}
	x, err := c.server.findConference(ctx, id)
	switch {
	case err != nil:
		return "", err
	case x.meeting == nil && x.live == nil && x.stored == nil:
		return "", fail(rose.ConferenceNotFound, "there is no such conference")
	case x.hasEnded(time.Now()):
		return "", fail(rose.ConferenceEnded, "the conference was cancelled or has ended")
	case !x.moderates(who):
		return "", fail(rose.Forbidden, "only the organizer and moderators may request a token for this conference")
	}
	return id, nil
}
