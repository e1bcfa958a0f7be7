package sip

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// trunk is a configured or a stored trunk.
type trunk struct {
	Trunk
	numbers, callers []string
	stored           bool
}

// isClosed reports whether a trunk identifies its senders. A stored trunk that does not only names the calls that a
// configured trunk has admitted.
func (t trunk) isClosed() bool { return len(t.Networks) > 0 || t.Username != "" }

func (t trunk) allows(from netip.Addr) bool {
	return len(t.Networks) == 0 || contains(t.Networks, from)
}

func (t trunk) serves(caller, called string) bool {
	return matchesNumber(t.numbers, called) && matchesNumber(t.callers, caller)
}

// mediaNetworks returns the addresses from which the RTP of a call is accepted.
func (t trunk) mediaNetworks(sender netip.Addr) []netip.Prefix {
	switch {
	case len(t.Media) > 0:
		return t.Media
	case len(t.Networks) > 0:
		return t.Networks
	}
	return []netip.Prefix{netip.PrefixFrom(sender.WithZone(""), sender.BitLen())}
}

// allowsDestination reports whether a header of a call from sender may direct requests to an address. A trunk with
// wide networks must not reach the node's private or loopback network from outside.
func (t trunk) allowsDestination(sender, to netip.Addr) bool {
	return to == sender || contains(t.Networks, to) && (to.IsGlobalUnicast() || to.IsLoopback()) &&
		to.IsLoopback() == sender.IsLoopback() && to.IsPrivate() == sender.IsPrivate()
}

func contains(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a.WithZone("")) })
}

// matchesNumber reports whether a list is empty or has a number, with or without a leading plus sign.
func matchesNumber(list []string, number string) bool {
	return len(list) == 0 || slices.ContainsFunc(list, func(n string) bool { return strings.TrimPrefix(n, "+") == strings.TrimPrefix(number, "+") })
}

// routeTable holds the trunks and the dispatch rules. It is not modified.
type routeTable struct {
	trunks []trunk // the stored ones first
	rules  []persist.CallRoute
	read   time.Time
}

const (
	routesMaxAge  = 200 * time.Millisecond // bounds the database reads that unauthenticated requests cause
	routesTimeout = time.Second
)

// loadRoutes returns the current routes. While the database is unreachable, it returns the last known ones.
func (s *Server) loadRoutes(ctx context.Context) *routeTable {
	old := s.routes.Load()
	if time.Since(old.read) < routesMaxAge {
		return old
	}
	ctx, cancel := context.WithTimeout(ctx, routesTimeout)
	defer cancel()
	stored, err := s.env.Store.DialIns().Routes(ctx)
	table := &routeTable{read: time.Now()}
	for _, r := range s.withoutRevokedTrunks(ctx, stored) {
		if r.Rule != nil {
			table.rules = append(table.rules, r)
		} else if t, ok := storedTrunk(r); ok {
			table.trunks = append(table.trunks, t)
		}
	}
	table.trunks = append(table.trunks, s.configuredTrunks()...)
	if err != nil {
		table.trunks, table.rules = old.trunks, old.rules
	}
	s.routes.Store(table)
	return table
}

// withoutRevokedTrunks omits the trunks whose API key was revoked or removed. A dispatch rule is checked at the join.
func (s *Server) withoutRevokedTrunks(ctx context.Context, routes []persist.CallRoute) []persist.CallRoute {
	validSince := map[string]time.Time{} // by issuer; a revocation that spares a trunk also spares all later ones
	return slices.DeleteFunc(routes, func(r persist.CallRoute) bool {
		since, known := validSince[r.Issuer]
		if r.Trunk == nil || s.cfg.CheckGrant == nil || known && !r.Issued.Before(since) {
			return false
		}
		err := s.cfg.CheckGrant(ctx, bridge.Grant{Kind: bridge.GrantCallRule, Issuer: r.Issuer, Issued: r.Issued})
		if err == nil {
			validSince[r.Issuer] = r.Issued
		}
		return bridge.CodeOf(err) == bridge.Forbidden
	})
}

func (s *Server) configuredTrunks() (all []trunk) {
	for _, t := range s.cfg.Trunks {
		all = append(all, trunk{Trunk: t})
	}
	return all
}

func storedTrunk(r persist.CallRoute) (trunk, bool) {
	if r.Trunk == nil {
		return trunk{}, false
	}
	networks, err := dialects.ParseNetworks(r.Trunk.Addresses)
	return trunk{
		Trunk:   Trunk{Name: r.ID, Networks: networks, Username: r.Trunk.Username, Password: r.Secret, RequireSRTP: r.Trunk.Encrypted},
		numbers: r.Trunk.Numbers, callers: r.Trunk.Callers, stored: true,
	}, err == nil
}

// knows reports whether some trunk may send from an address, and whether a trunk lists that address.
func (r *routeTable) knows(from netip.Addr) (known, listed bool) {
	for _, t := range r.trunks {
		known, listed = known || t.isClosed() && t.allows(from), listed || contains(t.Networks, from)
	}
	return known, listed
}

// candidates returns the trunks that accept a call, provided that it has their credentials.
func (r *routeTable) candidates(from netip.Addr, caller, called string) []trunk {
	return slices.DeleteFunc(slices.Clone(r.trunks), func(t trunk) bool { return !t.isClosed() || !t.allows(from) || !t.serves(caller, called) })
}

// refine applies a stored trunk that has only numbers to a call of a configured trunk. It reports false if that
// trunk refuses the caller.
func (r *routeTable) refine(t trunk, caller, called string) (_ trunk, ok bool) {
	refused := false
	for _, o := range r.trunks {
		if t.stored || o.isClosed() || !matchesNumber(o.numbers, called) {
			continue
		}
		if refused = !o.serves(caller, called); !refused {
			t.Name, t.stored, t.RequireSRTP = o.Name, true, t.RequireSRTP || o.RequireSRTP
		}
	}
	return t, !refused
}

// rulesFor returns the dispatch rules of a call, which differ in their PIN. Rules that name the trunk take precedence
// over those that name none, and those apply only to stored trunks.
func (r *routeTable) rulesFor(t trunk, caller, called string) []persist.CallRoute {
	var named, general []persist.CallRoute
	for _, route := range r.rules {
		switch rule := route.Rule; {
		case !matchesNumber(rule.Numbers, called) || !matchesNumber(rule.Callers, caller):
		case slices.Contains(rule.Trunks, t.Name):
			named = append(named, route)
		case len(rule.Trunks) == 0 && t.stored:
			general = append(general, route)
		}
	}
	if len(named) > 0 {
		return named
	}
	return general
}
