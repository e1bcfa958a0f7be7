package meeting

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	// maxAddresses is the number of entries at which an addressBook is emptied.
	maxAddresses = 2 * bridge.DefaultMax
	// lookupPause is how long an addressBook avoids a failed store, so that an outage does not delay every event.
	lookupPause = 30 * time.Second
)

// standingDoc tells a moderator what the server has verified about a participant.
type standingDoc struct {
	Kind    string `json:"kind"`              // account, invited or guest
	As      string `json:"as,omitempty"`      // a mail address or a login name; only for a moderator with an account
	Invited bool   `json:"invited,omitempty"` // also set for an account
}

// evidence holds the verified identities of a participant. Either may be empty.
type evidence struct{ account, invitee bridge.UserID }

// evidenceOf ignores the users that a client, an application or a federated server has chosen. A caller has not signed
// in, although a personal PIN names a user.
func evidenceOf(p bridge.Participant) evidence {
	e := evidence{invitee: p.Invitee}
	source, _, _ := strings.Cut(string(p.User), ":")
	isVerified := source == "file" || source == "callback" || source == "oidc" || p.Dialect == Name
	if isVerified && (p.Kind == bridge.Person || p.AsGuest) {
		e.account = p.User
	}
	return e
}

// addressBook caches the addresses of accounts and invitees for one moderator.
type addressBook struct {
	known  map[bridge.UserID]string
	failed time.Time
}

// find returns the address of a user, or "". load returns the entries to add if the user is unknown.
func (b *addressBook) find(ctx context.Context, user bridge.UserID, load func(context.Context) (map[bridge.UserID]string, error)) string {
	if address, ok := b.known[user]; ok || time.Since(b.failed) < lookupPause {
		return address
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	found, err := load(ctx)
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		b.failed = time.Now()
		return ""
	}
	if b.known == nil || len(b.known) >= maxAddresses {
		b.known = map[bridge.UserID]string{}
	}
	maps.Copy(b.known, found)
	b.known[user] = found[user]
	return found[user]
}

func (ms *membership) findAddress(ctx context.Context, e evidence) string {
	env := ms.handler.conn.Env
	return ms.addresses.find(ctx, cmp.Or(e.account, e.invitee), func(ctx context.Context) (map[bridge.UserID]string, error) {
		if e.account == "" {
			return env.Schedule().ListInvitees(ctx, ms.session.MainRoom())
		}
		account, err := env.Store.Accounts().Get(ctx, persist.AccountOf(e.account))
		return map[bridge.UserID]string{e.account: nameAccount(e.account, account)}, err
	})
}

// nameAccount returns a name that the user cannot choose, or "". The stored account may be zero.
func nameAccount(user bridge.UserID, stored persist.Account) string {
	source, login, _ := strings.Cut(string(user), ":")
	switch {
	case source != "oidc":
		return cmp.Or(stored.Mail, login)
	case stored.MailVerified:
		return stored.Mail
	}
	return ""
}

// describeStanding is only for moderators.
func (ms *membership) describeStanding(ctx context.Context, e evidence) standingDoc {
	if e == (evidence{}) {
		return standingDoc{Kind: "guest"}
	}
	d := standingDoc{Kind: "invited", Invited: e.invitee != ""}
	if e.account != "" {
		d.Kind = "account"
	}
	if ms.self.EntitledUser() != "" {
		d.As = ms.findAddress(ctx, e)
	}
	return d
}

// describeMember returns another participant as this client may see it.
func (ms *membership) describeMember(ctx context.Context, p bridge.Participant) memberDoc {
	if !ms.self.Can.Has(bridge.Admitting) {
		return memberOf(p)
	}
	return ms.describeKnock(ctx, p)
}

// describeKnock checks no permission, because the room sends knocks only to moderators. In a breakout room, they can
// arrive before the promotion.
func (ms *membership) describeKnock(ctx context.Context, p bridge.Participant) memberDoc {
	d := memberOf(p)
	d.NoNotices = !p.Shows.Has(bridge.ShowsWaitingNotices)
	d.Standing = ms.describeStanding(ctx, evidenceOf(p))
	return d
}

// sendStandings describes the present participants to a client that has just become a moderator.
func (ms *membership) sendStandings(ctx context.Context) error {
	all := map[bridge.ParticipantID]standingDoc{}
	for id, m := range ms.members.All() {
		all[id] = ms.describeStanding(ctx, m.evidence)
	}
	return ms.send("standings", all)
}
