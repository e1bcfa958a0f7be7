package livekit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/livekit/internal/api"
)

// Browsers send the token in the URL, together with a join request that contains an offer. nginx accepts 8 KiB for both.
// The large parts of a token that this server signs are therefore in the store, and the token refers to them.

const (
	maxInlineGrants = 2 << 10 // bytes of JSON; the token then has less than 4 KiB

	partTimeout  = time.Second      // a running room must not depend on the store
	partInterval = time.Second      // between two writes of a part
	partRetry    = 10 * time.Second // after a failed write
	partMargin   = time.Hour        // by which a part outlasts its token, so that few refreshes write it again
	partHoldTime = 2 * time.Minute  // the longest life of a ticket that the nodes accept during an outage
)

// storedClaim refers to the stored parts of a token.
type storedClaim struct {
	Slot  string   `json:"slot"`
	Parts []string `json:"parts"`
	SID   string   `json:"sid,omitempty"` // of the session that had these parts
}

// IsZero omits a claim without parts from the token.
func (c storedClaim) IsZero() bool { return len(c.Parts) == 0 }

func (c storedClaim) ticket(part string) bridge.Secret {
	return bridge.Secret("livekit token " + c.Slot + " " + part)
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}

// partMovers move each part of a token from one set of grants to another. The names occur in tokens, and must not change.
// Restrictions also stay in the token, because a stored part can be lost.
var partMovers = map[string]func(from, to *auth.ClaimGrants){
	"name":     func(from, to *auth.ClaimGrants) { to.Name, from.Name = from.Name, "" },
	"metadata": func(from, to *auth.ClaimGrants) { to.Metadata, from.Metadata = from.Metadata, "" },
	"room": func(from, to *auth.ClaimGrants) {
		if c := from.RoomConfig; c != nil {
			to.RoomConfig = c
			from.RoomConfig = &auth.RoomConfiguration{MaxParticipants: c.MaxParticipants, EmptyTimeout: c.EmptyTimeout, DepartureTimeout: c.DepartureTimeout}
		}
	},
	"attributes": func(from, to *auth.ClaimGrants) {
		to.Attributes, from.Attributes = from.Attributes, nil
		if to.Attributes[attrCluster] != "" { // a federation's attributes name the person and the viewers of a puppet
			from.Attributes = maps.Clone(to.Attributes)
			maps.DeleteFunc(from.Attributes, func(key, _ string) bool { return !strings.HasPrefix(key, "bridge.") })
		}
	},
	"grants": func(from, to *auth.ClaimGrants) { // none of these restricts the client
		to.Video = &auth.VideoGrant{DestinationRoom: from.Video.DestinationRoom, CanReceiveSensitiveData: from.Video.CanReceiveSensitiveData}
		from.Video = from.Video.Clone()
		from.Video.DestinationRoom, from.Video.CanReceiveSensitiveData = "", nil
	},
}

// removeLargeParts removes the largest parts from g until it fits into a token, and returns their JSON by name.
func removeLargeParts(g *auth.ClaimGrants) (map[string][]byte, error) {
	inline, err := json.Marshal(g)
	if err != nil || len(inline) <= maxInlineGrants {
		return nil, err
	}
	g.Identity = "" // repeats the subject
	all, removed := map[string][]byte{}, map[string][]byte{}
	for name, move := range partMovers {
		part := &auth.ClaimGrants{}
		move(new(*g), part)
		if all[name], err = json.Marshal(part); err != nil {
			return nil, err
		}
	}
	bySize := func(a, b string) int { return cmp.Or(len(all[b])-len(all[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(all), bySize) {
		partMovers[name](g, &auth.ClaimGrants{})
		removed[name] = all[name]
		if inline, err = json.Marshal(g); err != nil || len(inline) <= maxInlineGrants {
			break
		}
	}
	return removed, err
}

// loadParts adds the stored parts to a verified token, and returns the names of those that it could not read. A part that
// the store has lost does not keep the client out.
func (srv *server) loadParts(ctx context.Context, tok accessToken) (unread []string) {
	if srv.env.Store == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*partTimeout)
	defer cancel()
	for i, name := range tok.stored.Parts {
		value, err := srv.env.Store.Tickets().Get(ctx, tok.stored.ticket(name))
		if err == nil {
			err = json.Unmarshal(value, tok.ClaimGrants)
		}
		if bridge.CodeOf(err) == bridge.NotFound {
			srv.env.Log.Warn("a part of a LiveKit token is missing from the store; the client connects without it", "room", tok.Video.Room, "part", name)
		} else if err != nil {
			return tok.stored.Parts[i:]
		}
	}
	return nil
}

// isProfilePart reports whether the room has a copy of a part. A join of a running room needs no other parts.
func isProfilePart(name string) bool { return name != "room" && name != "grants" }

// recoverParts takes the unread parts from the client's previous session, or else refuses the join. A resume does not need them.
func (srv *server) recoverParts(ctx context.Context, p connectParams) error {
	if len(p.unread) == 0 || p.resuming {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	at, err := bridge.ReadRoom(ctx, srv.env.Host, p.room, Name)
	all := slices.Concat(api.AllParticipants(at), at.Elsewhere, at.Knocking)
	i := slices.IndexFunc(all, func(o bridge.Participant) bool { return api.ParticipantSID(o) == p.stored.SID })
	if err != nil || i < 0 && slices.ContainsFunc(p.unread, isProfilePart) {
		return &bridge.Error{Code: bridge.Unavailable, Msg: "cannot read the stored parts of the token; try again", Err: err}
	}
	if i >= 0 {
		who := viewOf(all[i])
		attributes := maps.Collect(maps.All(who.attributes()))
		maps.Copy(attributes, p.Attributes)
		p.Name, p.Metadata, p.Attributes = cmp.Or(p.Name, who.name), cmp.Or(p.Metadata, who.metadata), attributes
	}
	return nil
}

// tokenPart is the latest value of a stored part.
type tokenPart struct {
	value     []byte // nil: the latest token does not refer to the part
	until     time.Time
	unwritten bool
	nextWrite time.Time // the earliest
}

// tokenParts holds the parts of a client's tokens, by ticket. A new value replaces the stored one, so that a client cannot
// fill the store.
type tokenParts map[bridge.Secret]*tokenPart

// replace sets the parts of a new token, and returns its claim.
func (all tokenParts) replace(slot string, values map[string][]byte, expires time.Time) storedClaim {
	claim := storedClaim{Slot: slot, Parts: slices.Sorted(maps.Keys(values))}
	used := map[bridge.Secret]bool{}
	for name, value := range values {
		ticket := claim.ticket(name)
		p := cmp.Or(all[ticket], &tokenPart{})
		if !bytes.Equal(p.value, value) || expires.After(p.until) {
			p.value, p.until, p.unwritten = value, expires.Add(partMargin), true
		}
		all[ticket], used[ticket] = p, true
	}
	for ticket, p := range all {
		if !used[ticket] {
			p.value, p.unwritten = nil, false
		}
	}
	maps.DeleteFunc(all, func(_ bridge.Secret, p *tokenPart) bool { return p.value == nil && time.Now().After(p.nextWrite) })
	return claim
}

// write stores the parts that are due, and returns the first error.
func (all tokenParts) write(ctx context.Context, store persist.DialectStore) (first error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), partTimeout)
	defer cancel()
	for ticket, p := range all {
		if !p.unwritten || time.Now().Before(p.nextWrite) {
			continue
		}
		err := store.Tickets().Put(ctx, persist.TicketTokenPart, ticket, p.value, p.until)
		p.unwritten, p.nextWrite = err != nil, time.Now().Add(partInterval)
		if err != nil {
			first, p.nextWrite = cmp.Or(first, err), time.Now().Add(partRetry)
		}
	}
	return first
}

// nextRefresh returns the time until the next token refresh, which also writes the remaining parts.
func (all tokenParts) nextRefresh() time.Duration {
	wait := refreshTime
	for _, p := range all {
		if p.unwritten {
			wait = min(wait, time.Until(p.nextWrite))
		}
	}
	return wait
}

// secure makes the parts readable for the client's next connection. During an outage, the nodes hold them in memory.
func (all tokenParts) secure(ctx context.Context, store persist.DialectStore) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), partTimeout)
	defer cancel()
	for ticket, p := range all {
		if p.value != nil && !p.unwritten {
			_, err := store.Tickets().Get(ctx, ticket)
			p.unwritten = err != nil
		}
		p.nextWrite = time.Time{}
	}
	if all.write(ctx, store) == nil {
		return
	}
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), partTimeout)
	defer cancel()
	for ticket, p := range all {
		if p.unwritten { // after a failure, the client's joins are refused until the outage ends
			_ = store.Tickets().Put(ctx, persist.TicketTokenPart, ticket, p.value, time.Now().Add(partHoldTime))
		}
	}
}

// signBounded signs the successor of the client's token, and stores its large parts.
func (ms *membership) signBounded(ctx context.Context, grants *auth.ClaimGrants) (string, error) {
	h := ms.handler
	tok, store := h.accessToken, h.server.env.Store
	tok.joined = ms.self.Joined
	expires := tok.refreshedExpiry()
	if store == nil {
		return tok.signRefreshed(grants, expires)
	}
	values, err := removeLargeParts(grants)
	if err != nil {
		return "", err
	}
	life := bridge.EndLife
	if h.publish != "" { // the client can choose any number of such names
		life = 2 * refreshTime
	}
	if latest := time.Now().Add(life); len(values) > 0 && expires.After(latest) {
		expires = latest
	}
	tok.stored = ms.tokenParts.replace(shortHash(tok.origin+h.memberID(h.room).String()), values, expires)
	tok.stored.SID = ms.me.view().sid
	for _, name := range h.unread { // only the store has these parts
		if !isProfilePart(name) && values[name] == nil && tok.stored.Slot == h.stored.Slot {
			tok.stored.Parts = append(tok.stored.Parts, name)
		}
	}
	if err := ms.tokenParts.write(ctx, store); err != nil {
		ms.log().Warn("could not store the large parts of a refreshed token; retrying", "err", err)
	}
	return tok.signRefreshed(grants, expires)
}

// signJobToken implements agents.Key.Sign. If the store fails, the token has all its parts.
func (srv *server) signJobToken(ctx context.Context, key Key, grants *auth.ClaimGrants, life time.Duration) (string, error) {
	now, short := time.Now(), new(*grants)
	values, err := removeLargeParts(short)
	if err != nil {
		return "", err
	}
	parts := tokenParts{}
	stored := parts.replace(rand.Text(), values, now.Add(life))
	if srv.env.Store == nil || parts.write(ctx, srv.env.Store) != nil {
		short, stored = grants, storedClaim{}
	}
	tok := accessToken{ClaimGrants: grants, key: key, issued: now}
	return tok.sign(short, serverClaims{Stored: stored}, now.Add(life))
}
