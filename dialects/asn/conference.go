package asn

import (
	"context"
	"encoding/hex"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/internal/series"
)

// conference is a scheduled meeting, a stored room, a running room, or several of these.
type conference struct {
	id      bridge.RoomID
	meeting *persist.Entry      // nil if not scheduled
	stored  *persist.StoredRoom // nil if no room is stored
	live    *bridge.Info        // nil if the room is not running
}

// findConference looks up a conference. A missing conference is not an error.
func (d *server) findConference(ctx context.Context, id bridge.RoomID) (c conference, err error) {
	c.id = id
	x, err := d.env.Store.Meetings().OfRoom(ctx, id, persist.AccountID{})
	if err == nil {
		c.meeting, c.stored = &x, &x.Room
	} else if bridge.CodeOf(err) != bridge.NotFound {
		return c, err
	}
	if c.stored == nil {
		r, err := d.env.Store.Rooms().Get(ctx, id)
		if err == nil {
			c.stored = &r
		} else if bridge.CodeOf(err) != bridge.NotFound {
			return c, err
		}
	}
	info, err := d.env.Host.Lookup(ctx, id)
	if err == nil {
		c.live = &info
	} else if bridge.CodeOf(err) != bridge.NotFound {
		return c, err
	}
	return c, nil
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

// admission describes how a caller joins a conference.
type admission struct {
	room      bridge.RoomID
	create    *bridge.Spec // creates the room if it is not running
	moderator bool
	secret    bridge.Secret // the room's moderator password
}

// admit decides whether and how a caller may join. claims is nil without a token (PROTOCOL.md 3501).
func (d *server) admit(ctx context.Context, id bridge.RoomID, claims *Claims) (w admission, err error) {
	c, err := d.findConference(ctx, id)
	if err != nil {
		return w, err
	}
	w = admission{room: id, secret: d.moderatorSecret(id)}
	switch {
	case c.hasEnded(time.Now()):
		return w, fail(rose.ConferenceEnded, "the conference was cancelled or has ended")
	case c.stored != nil:
		spec := d.withDefaults(c.stored.Spec)
		w.create = &spec
		if s := spec.Secrets[bridge.Moderator]; s != "" {
			w.secret = s
		}
	case c.live == nil && (claims == nil || !d.cfg.Adhoc || c.isBoundToken(claims)):
		return w, fail(rose.ConferenceNotFound, "there is no such conference")
	case c.live == nil:
		spec := d.withDefaults(bridge.Spec{})
		spec.Secrets = map[bridge.Role]bridge.Secret{bridge.Moderator: w.secret}
		w.create, w.moderator = &spec, true
	}
	if claims != nil {
		w.moderator = w.moderator || claims.Conference == id || c.moderates(claims.account())
	}
	return w, nil
}

// isBoundToken reports whether a token is bound to a conference. Such a token cannot create a conference.
func (conference) isBoundToken(claims *Claims) bool { return claims.Conference != "" }

// withDefaults fills the unset fields of a spec from Config.Room.
func (d *server) withDefaults(s bridge.Spec) bridge.Spec {
	if s.Max == 0 {
		s.Max = d.cfg.Room.MaxMember
	}
	if s.MaxBitrate == 0 {
		s.MaxBitrate = d.cfg.Room.MaxVideoBitrate * 1000
	}
	if s.EmptyTimeout == 0 {
		s.EmptyTimeout = d.cfg.Room.EmptyTimeout
	}
	return s
}

// moderatorSecret derives the moderator password of a room. It is never sent to a client. Because the room has
// this password, participants who join without it are plain users, in every dialect.
func (d *server) moderatorSecret(id bridge.RoomID) bridge.Secret {
	return bridge.Secret(hex.EncodeToString(d.env.IDs.Key("asn-room\x00" + string(id))[:16]))
}

// organizes reports whether the account is the meeting's creator or organizer.
func organizes(m persist.Meeting, a account) bool {
	return !m.Creator.IsZero() && m.Creator == a.id() || sameMail(m.Organizer.Mail, a.Mail)
}

// moderates reports whether the account is the organizer or an attendee with the moderator role.
func (c conference) moderates(a account) bool {
	return c.meeting != nil && moderates(c.meeting.Meeting, a)
}

func moderates(m persist.Meeting, a account) bool {
	if organizes(m, a) {
		return true
	}
	for _, x := range m.Attendees {
		if x.Role == bridge.Moderator && (!x.Account.IsZero() && x.Account == a.id() || sameMail(x.Mail, a.Mail)) {
			return true
		}
	}
	return false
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
	}
	life := c.d.tokenLife(claims.account())
	token, err := MakeToken(c.d.env.IDs, claims, life)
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
	x, err := c.d.findConference(ctx, id)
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
