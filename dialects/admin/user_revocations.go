package admin

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	maxSuperseded  = 100
	supersededLife = 100 * 365 * 24 * time.Hour // that of a revocation
)

// userRevocations are the times at which a user's credentials were revoked. The gate stores only the one in effect.
type userRevocations struct {
	ticket  bridge.Secret
	current time.Time // zero: none is in effect
	// Superseded are the revocations that a later one has replaced, oldest first. After a restore they include current.
	Superseded []time.Time `json:"superseded"`
}

func (d *Dialect) loadRevocations(ctx context.Context, user bridge.UserID) (all userRevocations, err error) {
	all.ticket = bridge.Secret("revocations/" + bridge.AccountIssuer(user))
	if all.current, err = d.env.Revocations.RevokedAt(ctx, bridge.AccountIssuer(user)); err != nil {
		return all, err
	}
	data, err := d.store.Tickets().Get(ctx, all.ticket)
	if bridge.CodeOf(err) == bridge.NotFound {
		return all, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	return all, err
}

// beforeCurrent returns the revocations that the current one has replaced.
func (r userRevocations) beforeCurrent() []time.Time {
	return slices.DeleteFunc(slices.Clone(r.Superseded), func(at time.Time) bool { return !at.Before(r.current) })
}

// previous returns the last of beforeCurrent, or the zero time.
func (r userRevocations) previous() time.Time {
	if earlier := r.beforeCurrent(); len(earlier) > 0 {
		return earlier[len(earlier)-1]
	}
	return time.Time{}
}

// supersedeRevocation stores the time of the revocation in effect, which a new one is about to replace, and returns it.
func (d *Dialect) supersedeRevocation(ctx context.Context, user bridge.UserID) (time.Time, error) {
	all, err := d.loadRevocations(ctx, user)
	if err != nil {
		return time.Time{}, err
	}
	times := append(all.beforeCurrent(), all.current)
	all.Superseded = times[max(0, len(times)-maxSuperseded):]
	data, err := json.Marshal(all)
	if err != nil {
		return time.Time{}, err
	}
	return all.current, d.store.Tickets().Put(ctx, persist.TicketHistory, all.ticket, data, time.Now().Add(supersededLife))
}

// revokeCredentials revokes the codes, links and PINs that a user has issued or received.
func (d *Dialect) revokeCredentials(ctx context.Context, user bridge.UserID) (_ Credentials, err error) {
	scope, issuer := revocationScope{user: user}, bridge.AccountIssuer(user)
	if scope.after, err = d.supersedeRevocation(ctx, user); err != nil {
		return Credentials{}, err
	}
	if err := d.env.Revocations.RevokeGrant(ctx, bridge.GrantID(issuer)); err != nil {
		return Credentials{}, err
	}
	if scope.until, err = d.env.Revocations.RevokedAt(ctx, issuer); err != nil {
		return Credentials{}, err
	}
	if scope.links, err = d.env.Schedule().Links.RevokeLinks(ctx, user, scope.until); err != nil {
		return Credentials{}, err
	}
	return d.listCredentials(ctx, scope), nil
}

// restoreCredentials undoes one call of revokeCredentials. A repeated request undoes no further one.
func (d *Dialect) restoreCredentials(ctx context.Context, q Restore) (Restored, error) {
	user := bridge.UserID(q.User)
	all, err := d.loadRevocations(ctx, user)
	switch {
	case err != nil:
		return Restored{}, err
	case all.current.IsZero():
		return Restored{}, bridge.Errorf(bridge.NotFound, "nothing to restore: the user's codes, links and PINs are not revoked")
	case !q.Earlier && slices.ContainsFunc(all.Superseded, all.current.Equal):
		return Restored{}, bridge.Errorf(bridge.NotFound,
			"nothing to restore: the latest revocation is already undone; to undo that of %s too, use --earlier (API: earlier)", all.current.UTC().Format(time.RFC3339))
	}
	scope := revocationScope{user: user, after: all.previous(), until: all.current}
	if scope.links, err = d.env.Schedule().Links.RestoreLinks(ctx, user, scope.until); err == nil {
		err = d.env.Revocations.RestoreIssuer(ctx, bridge.AccountIssuer(user), scope.after)
	}
	if err != nil {
		d.log.Warn("restore of a user's codes, links and PINs failed", "user", q.User, "err", err)
		return Restored{}, bridge.Errorf(bridge.CodeOf(err), "the restore is incomplete: %s; repeat it", bridge.MessageOf(err))
	}
	return Restored{User: q.User, Undone: scope.until.UTC(), Remaining: scope.after.UTC(), Credentials: d.listCredentials(ctx, scope)}, nil
}
