package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Credentials lists the codes, links and PINs that a request has revoked or restored. Links to recordings are not
// stored, so they cannot be listed.
type Credentials struct {
	List       []Credential `json:"credentials"`
	Incomplete bool         `json:"incomplete,omitempty"` // only the list, not the change
}

// Credential is a code, link or PIN, without its secret.
type Credential struct {
	Room   bridge.RoomID    `json:"room"`
	Title  string           `json:"title,omitempty"` // of the room or its meeting
	ID     bridge.GrantID   `json:"id"`
	Kind   bridge.GrantKind `json:"kind"`
	Holder string           `json:"holder,omitempty"`
}

// revocationScope describes the credentials that one revocation of a user ends.
type revocationScope struct {
	user         bridge.UserID
	address      string
	after, until time.Time      // the period in which the user has issued them
	links        []bridge.Grant // mailed to the user
}

// covers reports whether the user has issued a grant in the period, or holds it as a personal PIN.
func (s revocationScope) covers(g bridge.Grant) bool {
	if strings.Contains(g.Issuer, bridge.AccountIssuer(s.user)) {
		return g.Issued.After(s.after) && !g.Issued.After(s.until)
	}
	held := g.Holder == string(s.user) || s.address != "" && strings.EqualFold(g.Holder, s.address)
	return held && g.Kind == bridge.GrantPIN
}

func (d *Dialect) listCredentials(ctx context.Context, s revocationScope) Credentials {
	titles := map[bridge.RoomID]string{}
	own, err := persist.ListAll(ctx, d.store.Rooms().List, persist.AccountOf(s.user))
	for _, r := range own {
		titles[r.Spec.ID] = r.Spec.Title
	}
	err = cmp.Or(err, d.env.Schedule().Links.VisitMeetings(ctx, s.user, func(m persist.Meeting, address string) error {
		titles[m.Room.Spec.ID], s.address = m.Title, address
		return nil
	}))
	grants := s.links
	for _, room := range slices.Sorted(maps.Keys(titles)) {
		if err == nil {
			grants, err = d.appendCovered(ctx, grants, room, s)
		}
	}
	if err != nil {
		d.log.Warn("could not list all credentials of a user", "user", string(s.user), "err", err)
	}
	out := Credentials{List: []Credential{}, Incomplete: err != nil}
	for _, g := range grants {
		out.List = append(out.List, Credential{Room: g.Room, Title: titles[g.Room], ID: g.ID, Kind: g.Kind, Holder: g.Holder})
	}
	return out
}

// appendCovered appends a room's grants that are in the scope and otherwise valid.
func (d *Dialect) appendCovered(ctx context.Context, grants []bridge.Grant, room bridge.RoomID, s revocationScope) ([]bridge.Grant, error) {
	entries, err := d.listEntries(ctx, room)
	for _, e := range entries {
		withoutUser := e.Grant
		withoutUser.Issuer = strings.ReplaceAll(e.Issuer, bridge.AccountIssuer(s.user), "")
		if s.covers(e.Grant) && !e.Expired() && d.env.Revocations.CheckGrant(ctx, withoutUser) == nil {
			grants = append(grants, e.Grant)
		}
	}
	return grants, err
}
