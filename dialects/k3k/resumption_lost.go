package k3k

import (
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
)

// The web frontend also reconnects with an expired resumption token, as after sleep. It then joins as a new participant,
// unless a moderator has ended its meeting.

// lostRecordLife is how long the record of a lost connection is stored.
const lostRecordLife = 24 * time.Hour

func (r *resumptionRecord) hasExpired() bool {
	return !r.Expires.IsZero() && !time.Now().Before(r.Expires)
}

// findLostConnection returns ticketClaims.Connected of an expired token for the user and the room of c, or the zero time.
func (srv *server) findLostConnection(ctx context.Context, c ticketClaims, token string) time.Time {
	if !isToken(token) {
		return time.Time{}
	}
	var r resumptionRecord
	data, err := srv.env.Store.Tickets().Get(ctx, bridge.Secret(token))
	if err != nil || json.Unmarshal(data, &r) != nil {
		return time.Time{}
	}
	if !r.hasExpired() || r.Room != c.Room || r.User != c.User {
		return time.Time{}
	}
	return r.Connected
}
