package gate

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// An Exemption protects an account's grants for one room or recording from the account's revocations, because that
// object has changed its owner. Times are Unix microseconds. The JSON form is the stored form.
type Exemption struct {
	After int64 `json:"after"` // the grants were issued after this time
	Until int64 `json:"until"` // and up to this one
	// PastOnly restricts the exemption to the revocations up to Until.
	PastOnly bool `json:"past_only,omitempty"`
}

func (e Exemption) protects(issued, revoked time.Time) bool {
	inPeriod := e.After < issued.UnixMicro() && issued.UnixMicro() <= e.Until
	return inPeriod && (!e.PastOnly || revoked.UnixMicro() <= e.Until)
}

// ExemptionTicket returns the ticket that stores an Exemption. The object is the ID of a room or a recording.
func ExemptionTicket(issuer, object string) bridge.Secret {
	return grantTicket("exemption " + issuer + " " + object)
}

// Save stores the exemption, and extends it back to the start of an earlier one of the same kind.
func (e Exemption) Save(ctx context.Context, tickets TicketStore, issuer, object string) error {
	was, err := loadExemption(ctx, tickets, issuer, object)
	if err != nil {
		return err
	}
	if was.Until != 0 && was.PastOnly == e.PastOnly {
		e.After = min(e.After, was.After)
	}
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return tickets.Put(ctx, persist.TicketExemption, ExemptionTicket(issuer, object), data, time.Now().Add(revocationLife))
}

func loadExemption(ctx context.Context, tickets TicketStore, issuer, object string) (e Exemption, _ error) {
	if !strings.HasPrefix(issuer, "account:") || object == "" {
		return e, nil
	}
	data, err := tickets.Get(ctx, ExemptionTicket(issuer, object))
	if err != nil {
		return e, bridge.IgnoreCode(err, bridge.NotFound)
	}
	err = json.Unmarshal(data, &e)
	return e, err
}

// IsExempt reports whether an Exemption protects a grant from a revocation of its issuer. It is false if the store
// cannot be read.
func (r *Revocations) IsExempt(ctx context.Context, issuer, object string, issued, revoked time.Time) bool {
	e, err := loadExemption(ctx, r.tickets(), issuer, object)
	return err == nil && e.protects(issued, revoked)
}

// isSweptAway reports whether the revocation of a name in r.swept ends a grant.
func (r *Revocations) isSweptAway(ctx context.Context, name string, g bridge.Grant) (_ bool, err error) {
	swept := r.swept[name]
	if !swept.covers(g.Issued) {
		return false, nil
	}
	e, read := swept.exemptions[g.Room]
	if !read || !e.protects(g.Issued, swept.At) { // a new exemption starts no generation
		if e, err = loadExemption(ctx, r.tickets(), name, string(g.Room)); err != nil {
			return false, err
		}
		swept.exemptions[g.Room] = e
	}
	return !e.protects(g.Issued, swept.At), nil
}
