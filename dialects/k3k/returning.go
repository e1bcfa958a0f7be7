package k3k

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// The room recognizes a returning client by its key; see bridge.Attendance and DECISIONS.md 3.

// The lengths of an attendance_key, in bytes.
const (
	shortestKey = 16
	longestKey  = 256
)

// issuedKeyPrefix starts the key of a client that has sent none. It lasts only as long as the resumption token.
const issuedKeyPrefix = "issued:"

// hasIssuedKey reports whether the client has sent no key. Only the lobby sends one.
func (c ticketClaims) hasIssuedKey() bool { return strings.HasPrefix(c.Key, issuedKeyPrefix) }

// returnFields are the body fields with which a client proves that it has been in the meeting.
type returnFields struct {
	Resumption string `json:"resumption"`
	Key        string `json:"attendance_key"` // a Dragoman extension

	loaded *resumptionRecord // of Resumption, if the request has read it already
}

// lastJoin identifies the meeting that a client has entered, and its grant there. A stored token may lack it.
type lastJoin struct {
	Created time.Time      `json:"created"` // of the room
	Grant   bridge.GrantID `json:"grant,omitempty"`
	Realm   bridge.Realm   `json:"realm,omitempty"`
	Ended   time.Time      `json:"ended,omitzero"`  // of the membership
	Moved   bool           `json:"moved,omitempty"` // to another meeting, so the client no longer needs its first room
}

// isRecent reports whether the membership ended at most resumeLife ago. The token's own expiry does not show that,
// because a connection renews its token without joining.
func (l lastJoin) isRecent() bool { return l.Ended.IsZero() || time.Since(l.Ended) <= resumeLife }

// recognize adds the client's key and the state of its resumption token to c. It returns the token's record, or nil,
// and does not consume the token.
func (srv *server) recognize(ctx context.Context, c *ticketClaims, q returnFields) (*resumptionRecord, error) {
	if q.Key != "" && (len(q.Key) < shortestKey || len(q.Key) > longestKey) {
		return nil, &invalidField{"attendance_key", "invalid_length", "the key must have 16 to 256 bytes"}
	}
	was, err := srv.findResumption(ctx, *c, q)
	if c.Key = q.Key; was != nil {
		c.resume(was)
	} else if err == nil {
		c.Connected = srv.findLostConnection(ctx, *c, q.Resumption)
	}
	c.Key = cmp.Or(c.Key, issuedKeyPrefix+rand.Text())
	return was, err
}

// resume copies the state that survives a resumption.
func (c *ticketClaims) resume(was *resumptionRecord) {
	c.ID, c.Key, c.Seen, c.Last = was.ID, cmp.Or(c.Key, was.Key), was.Seen, was.Last
	c.Consent, c.ConsentByChat, c.Connected, c.Dismissal = was.Consent, was.ConsentByChat, was.Connected, was.Dismissal
	if was.HungUp && !was.Connected.IsZero() { // its user may be joining the next meeting
		c.Connected = time.Now()
	}
	c.Admitted = was.Admitted && was.Last.isRecent() && !was.Live // an open connection can still be kicked
	if c.Admitted && c.Last.Ended.IsZero() {                      // the token has no lastJoin
		c.Last.Ended = time.Now()
	}
}

// provesAdmission reports whether the client was inside with the given grant, and the room cannot know that: it has
// ended since, or the token has no lastJoin.
func (c ticketClaims) provesAdmission(room bridge.Info, grant bridge.GrantID) bool {
	otherRealm := room.Realm != "" && c.Last.Realm != "" && room.Realm != c.Last.Realm
	if !c.Last.isRecent() || otherRealm {
		return false
	}
	if c.Last.Created.IsZero() {
		return c.Admitted
	}
	return c.Admitted && c.Last.Grant == grant && !room.Created.Equal(c.Last.Created)
}

// grantOf returns the grant with which the holder of a ticket joins.
func (srv *server) grantOf(ctx context.Context, c ticketClaims) bridge.Grant {
	if c.ByName {
		return bridge.Grant{}
	}
	g := c.Grant
	g.Kind, g.ServerSecret = cmp.Or(g.Kind, bridge.GrantInvitation), true
	if g.Expired() && c.Admitted {
		if room, err := srv.env.Host.Lookup(ctx, c.Room); bridge.IgnoreGone(err) == nil && c.provesAdmission(room, g.ID) {
			g.Expires = time.Time{}
		}
	}
	return g
}

// checkReturn returns NotFound unless the client attends the meeting with an invite that has expired since.
func (srv *server) checkReturn(r *request, i persist.Invite, q returnFields) error {
	c := ticketClaims{Room: i.Room, Grant: i.Grant()}
	was, err := srv.recognize(r.ctx(), &c, q)
	if err != nil {
		return err
	}
	if (was == nil || !was.isGuestOf(c.Grant.ID)) && q.Key == "" {
		return errNoInvite()
	}
	room, err := srv.env.Schedule().Rooms().Get(r.ctx(), i.Room)
	if err != nil {
		return err
	}
	c.Secret = string(room.Spec.Secrets[bridge.Speaker])
	switch err := srv.probeCredentials(r, c); {
	case bridge.CodeOf(err) == bridge.WrongSecret:
		return errNoInvite()
	case bridge.CodeOf(err) == bridge.NotFound && !c.Admitted: // after a restart, the room decides at the join
		return srv.checkMeeting(r.ctx(), i.Room)
	}
	return nil
}

// checkMeeting returns NotFound unless a room is running, or will continue its meeting after a restart.
func (srv *server) checkMeeting(ctx context.Context, room bridge.RoomID) error {
	if info, err := srv.env.Host.Lookup(ctx, room); bridge.IgnoreGone(err) != nil || !info.Created.IsZero() {
		return err
	}
	_, err := srv.env.Store.Checkpoints().Load(ctx, room)
	return err
}

// isGuestOf reports whether the token was issued for an invite's grant. A token that names no grant fits any invite.
func (r *resumptionRecord) isGuestOf(grant bridge.GrantID) bool {
	return !r.ByName && r.Caller == bridge.NoRole && (r.Grant.ID == grant || r.Grant.ID == "")
}
