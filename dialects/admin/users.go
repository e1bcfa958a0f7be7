package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// DefaultRefuseUndated is the default of Revoke.RefuseUndated.
const DefaultRefuseUndated = gate.DefaultRefuseUndated

// accountSources are the prefixes of user IDs. "open" is used in development mode.
var accountSources = []string{"file", "callback", "oidc", "token", "issuer", "spreed", "livekit", "open"}

// Revoke is the request to end a user's sessions and invalidate the user's tokens.
type Revoke struct {
	User string `json:"user"` // with its source, such as "file:ann", or a mail address
	// RefuseUndated is how long the user's credentials without an issue time are refused, such
	// as "1h". Empty means DefaultRefuseUndated.
	RefuseUndated string `json:"refuse_undated,omitempty"`
	// LoginsOnly keeps the codes, links and PINs that the user has issued or received.
	LoginsOnly bool `json:"logins_only,omitempty"`
}

// Revoked is the response to Revoke.
type Revoked struct {
	User         string    `json:"user"`
	At           time.Time `json:"at"`            // logins up to this time are invalid
	UndatedUntil time.Time `json:"undated_until"` // credentials without an issue time are refused until then
	// OtherVersions names the nodes that run another version and may not enforce revocations.
	OtherVersions []string `json:"other_versions"`
	// Unmatched is set if the user has no stored account and is in no room, and no code, link or PIN was revoked.
	// The revocation applies nevertheless, because tokens are not stored.
	Unmatched bool `json:"unmatched,omitempty"`
	Credentials
}

// validate checks the request and returns RefuseUndated.
func (q Revoke) validate() (time.Duration, error) {
	if source, name, _ := strings.Cut(q.User, ":"); name == "" || !slices.Contains(accountSources, source) {
		return 0, bridge.Errorf(bridge.BadRequest,
			"invalid user: expected file:NAME, callback:ID, oidc:ISSUER_NAME/SUBJECT, token:NAME, issuer:USER, spreed:USERID, livekit:IDENTITY or a mail address")
	}
	if q.RefuseUndated == "" {
		return DefaultRefuseUndated, nil
	}
	undated, err := time.ParseDuration(q.RefuseUndated)
	if err != nil || undated < 0 {
		return 0, bridge.Errorf(bridge.BadRequest, "invalid refuse_undated: expected a duration that is not negative, such as 24h")
	}
	return undated, nil
}

func (d *Dialect) revokeUser(w http.ResponseWriter, r *http.Request) error {
	var in Revoke
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	ctx := context.WithoutCancel(r.Context()) // a lost client must not leave logins or links valid
	if err := d.resolveUser(ctx, &in.User); err != nil {
		return err
	}
	undated, err := in.validate()
	if err != nil {
		return err
	}
	if d.cfg.Access == nil {
		return bridge.Errorf(bridge.NotSupported, "this node cannot revoke logins")
	}
	user := bridge.UserID(in.User)
	unknown := d.isUnknownUser(ctx, user)
	at, err := d.env.Revocations.RevokeLogins(ctx, user, undated)
	if err != nil {
		return err
	}
	ended := Credentials{List: []Credential{}}
	if !in.LoginsOnly {
		if ended, err = d.revokeCredentials(ctx, user); err != nil {
			d.log.Warn("revocation of a user's codes, links and PINs failed", "user", in.User, "err", err)
			return bridge.Errorf(bridge.CodeOf(err),
				"the revocation is incomplete: the user's logins are revoked, but some codes, links or PINs are still valid: %s; repeat it", bridge.MessageOf(err))
		}
	}
	d.log.Info("logins revoked", "user", in.User, "logins_only", in.LoginsOnly, "credentials", len(ended.List))
	writeJSON(w, http.StatusOK, Revoked{
		User: in.User, At: at.UTC(), UndatedUntil: at.Add(undated).UTC(), OtherVersions: d.otherVersions(r.Context()), Credentials: ended,
		Unmatched: unknown && len(ended.List) == 0 && !ended.Incomplete,
	})
	return nil
}

// isUnknownUser reports whether a user certainly has no stored account and is in no room. It must run before the
// revocation ends the user's sessions, and so gives up after a second.
func (d *Dialect) isUnknownUser(ctx context.Context, user bridge.UserID) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := d.store.Accounts().Get(ctx, persist.AccountOf(user)); bridge.CodeOf(err) != bridge.NotFound {
		return false
	}
	rooms, _, err := d.listRunning(ctx, true)
	return err == nil && !slices.ContainsFunc(rooms, func(room bridge.Info) bool {
		at, err := bridge.ReadRoom(ctx, d.host, room.ID, bridge.AccessService)
		return err != nil || slices.ContainsFunc(at.Present, func(p bridge.Presence) bool { return p.User == dialects.ParticipantUser(user) })
	})
}

// Restore is the request to undo the latest revocation of a user's codes, links and PINs. Logins stay revoked.
type Restore struct {
	User string `json:"user"`
	// Earlier allows the request although the latest revocation is already undone. It then undoes the one before.
	Earlier bool `json:"earlier,omitempty"`
}

// Restored is the response to Restore.
type Restored struct {
	User      string    `json:"user"`
	Undone    time.Time `json:"undone"`             // the time of the revocation
	Remaining time.Time `json:"remaining,omitzero"` // the time of an earlier revocation, which still applies
	Credentials
}

func (d *Dialect) restoreUser(w http.ResponseWriter, r *http.Request) error {
	var in Restore
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	if err := d.resolveUser(r.Context(), &in.User); err != nil {
		return err
	}
	if _, err := (Revoke{User: in.User}).validate(); err != nil {
		return err
	}
	if d.cfg.Access == nil {
		return bridge.Errorf(bridge.NotSupported, "this node cannot restore credentials")
	}
	out, err := d.restoreCredentials(context.WithoutCancel(r.Context()), in)
	if err != nil {
		return err
	}
	d.log.Info("credentials restored", "user", in.User, "credentials", len(out.List))
	writeJSON(w, http.StatusOK, out)
	return nil
}

// otherVersions returns the names of the nodes whose version differs from this node's.
func (d *Dialect) otherVersions(ctx context.Context) []string {
	names := []string{}
	if d.cfg.Nodes == nil {
		return names
	}
	for _, n := range d.cfg.Nodes(ctx) {
		if !n.Self && n.State != NodeLost && n.Version != d.cfg.Version {
			names = append(names, n.Name)
		}
	}
	return names
}
