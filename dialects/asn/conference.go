package asn

import (
	"context"
	"encoding/hex"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects/asn/rose"
)

// conference is a scheduled meeting, a stored room, a running room, or several of these.
type conference struct {
	id      bridge.RoomID
	meeting *persist.Meeting    // nil if not scheduled
	stored  *persist.StoredRoom // nil if no room is stored
	live    *bridge.Info        // nil if the room is not running
	access  schedule.Access
}

// findConference looks up a conference for an account, which may be zero. A missing conference is not an error.
func (srv *server) findConference(ctx context.Context, id bridge.RoomID, who account) (c conference, err error) {
	c.id = id
	m, err := srv.env.Schedule().FindRoom(ctx, id)
	if !m.ID.IsZero() {
		c.meeting = &m
	}
	if err == nil || m.Cancelled {
		c.stored = &m.Room
		c.access, err = srv.env.Schedule().AccessOf(ctx, who.person(), m)
	}
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return c, err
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
	return c.meeting != nil && (c.meeting.Cancelled || c.live == nil && schedule.HasEnded(*c.meeting, now))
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

// moderates reports whether the account is the owner, or an attendee with the moderator role.
func (c conference) moderates() bool { return c.access.Role == bridge.Moderator }

// mayEdit reports whether the account may change or cancel the meeting. In other dialects only the owner may.
func (c conference) mayEdit() bool {
	return c.access.Owner || mail.IsConference(*c.meeting) && c.moderates()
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
	id, err := c.server.env.ParseName(ctx, text)
	if err != nil {
		return "", err
	}
	x, err := c.server.findConference(ctx, id, who)
	switch {
	case err != nil:
		return "", err
	case x.meeting == nil && x.live == nil && x.stored == nil:
		return "", fail(rose.ConferenceNotFound, "there is no such conference")
	case x.hasEnded(time.Now()):
		return "", fail(rose.ConferenceEnded, "the conference was cancelled or has ended")
	case !x.moderates():
		return "", fail(rose.Forbidden, "only the organizer and moderators may request a token for this conference")
	}
	return id, nil
}
