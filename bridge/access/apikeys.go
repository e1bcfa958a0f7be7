package access

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// An ingress, a trunk or a dispatch rule is valid while the API key that created it is configured, or a successor of that key. A
// successor is a key that was added while the other was configured, which is how a key is rotated.

const (
	keyHistoryTicket bridge.Secret = "api keys/history"
	keyReadTimeout                 = time.Second
	// maxKeyHistory is the size of a ticket. The oldest removed keys are evicted to fit it.
	maxKeyHistory = 64 << 10
)

// keyPeriod is a period in which an API key was configured. Its bounds are numbers of changes of the configuration.
type keyPeriod struct {
	Issuer  string `json:"i"`
	Added   int    `json:"a"`
	Removed int    `json:"r,omitempty"` // 0: still configured
}

func (p keyPeriod) succeeds(o keyPeriod) bool {
	return p.Added > o.Added && (o.Removed == 0 || p.Added < o.Removed)
}

// keyHistory is sorted by Added. The JSON form is the stored form.
type keyHistory []keyPeriod

// withKeys returns the history after the configuration has changed to the given keys.
func (k keyHistory) withKeys(issuers []string) keyHistory {
	next, change := slices.Clone(k), 1
	for _, p := range k {
		change = max(change, p.Added+1, p.Removed+1)
	}
	configured := map[string]bool{}
	for i, p := range k {
		if configured[p.Issuer] = p.Removed == 0; p.Removed == 0 && !slices.Contains(issuers, p.Issuer) {
			next[i].Removed = change
		}
	}
	for _, issuer := range issuers {
		if !configured[issuer] {
			next = append(next, keyPeriod{Issuer: issuer, Added: change})
		}
	}
	return next
}

// backs reports whether an issuer or one of its successors is configured, in the history or among the local keys. A grant
// that is stored without an issuer belongs to all keys of the first recorded configuration.
func (k keyHistory) backs(issuer string, local []string) bool {
	var line keyHistory
	for _, p := range k {
		continues := func(o keyPeriod) bool { return p.Issuer == o.Issuer || p.succeeds(o) }
		isOriginal := issuer == "" && p.Added == k[0].Added
		if p.Issuer == issuer || isOriginal || slices.ContainsFunc(line, continues) {
			line = append(line, p)
		}
	}
	return len(k) == 0 || slices.Contains(local, issuer) ||
		slices.ContainsFunc(line, func(p keyPeriod) bool { return p.Removed == 0 || slices.Contains(local, p.Issuer) })
}

func (k keyHistory) encode() ([]byte, error) {
	data, err := json.Marshal(k)
	if i := slices.IndexFunc(k, func(p keyPeriod) bool { return p.Removed != 0 }); len(data) > maxKeyHistory && i >= 0 {
		return slices.Concat(k[:i], k[i+1:]).encode()
	}
	return data, err
}

// loadKeyHistory returns the stored history. With an error, it returns the last known one.
func (h *Host) loadKeyHistory(ctx context.Context) (k keyHistory, err error) {
	data, err := h.stored.Tickets().Get(ctx, keyHistoryTicket)
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return *h.keyHistory.Load(), err
	}
	h.keyHistory.Store(&k)
	return k, nil
}

// SetAPIKeys records the names of this node's LiveKit API keys. It ends the node's sessions whose ingress or dispatch
// rule has lost its key. After an error, call SaveAPIKeys until it succeeds.
func (h *Host) SetAPIKeys(ctx context.Context, names []string) error {
	var issuers []string
	for _, name := range names {
		issuers = append(issuers, bridge.KeyIssuer(name))
	}
	h.apiKeys.Store(&issuers)
	h.keysMu.Lock()
	h.unsavedKeys = append(h.unsavedKeys, issuers)
	h.keysMu.Unlock()
	err := h.SaveAPIKeys(ctx)
	is := h.keyHistory.Load()
	bridge.EndRevoked(ctx, slices.DeleteFunc(h.cfg.Local.SessionsWithHidden(), func(s bridge.LocalSession) bool {
		return !needsAPIKey(s.Grant) || is.backs(s.Grant.Issuer, issuers)
	}))
	return err
}

// SaveAPIKeys stores the changes of SetAPIKeys that are not stored yet.
func (h *Host) SaveAPIKeys(ctx context.Context) error {
	h.keysMu.Lock()
	defer h.keysMu.Unlock()
	if len(h.unsavedKeys) == 0 {
		return nil
	}
	was, err := h.loadKeyHistory(ctx)
	is := was
	for _, issuers := range h.unsavedKeys {
		is = is.withKeys(issuers)
	}
	if err == nil && !slices.Equal(was, is) {
		var data []byte
		if data, err = is.encode(); err == nil {
			err = h.stored.Tickets().Put(ctx, persist.TicketHistory, keyHistoryTicket, data, time.Now().Add(linkLifetime))
		}
	}
	if h.keyHistory.Store(&is); err == nil {
		h.unsavedKeys = nil
	}
	return err
}

func needsAPIKey(g bridge.Grant) bool {
	return g.Kind == bridge.GrantIngress || g.Kind == bridge.GrantCallRule
}

// CheckGrant returns Forbidden for a grant that is revoked or has lost its API key.
func (h *Host) CheckGrant(ctx context.Context, g bridge.Grant) error {
	if err := h.cfg.Revocations.CheckGrant(ctx, g); err != nil || !needsAPIKey(g) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, keyReadTimeout)
	defer cancel()
	if k, _ := h.loadKeyHistory(ctx); !k.backs(g.Issuer, *h.apiKeys.Load()) {
		return bridge.Errorf(bridge.Forbidden, "cannot join: the API key that created this ingress or dispatch rule was removed; update it with a current key")
	}
	return nil
}
