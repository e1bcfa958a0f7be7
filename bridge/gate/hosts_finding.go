package gate

import (
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// hostLogInterval is the minimum time between identical log lines about an account that may not host.
const hostLogInterval = 10 * time.Minute

// The sources of claims, as the log names them.
const (
	sourceIDToken       = "ID token"
	sourceAccessToken   = "access token"
	sourceIntrospection = "introspection"
	sourceUserInfo      = "UserInfo"
)

// A claimFinding is the result of a search for the host claim. The JSON form is part of a storedLogin.
type claimFinding struct {
	Sources  []string  `json:"sources"`
	Form     claimForm `json:"form"`
	Allowed  bool      `json:"allowed"`
	Received []string  `json:"received"` // the claim's values; if it is absent, the names of all claims
	Members  []string  `json:"members"`  // the names of the claims that are nested in it
}

// findClaim searches one source. The set of a missing or opaque token is nil.
func (h HostRule) findClaim(source string, set claimSet) claimFinding {
	if set == nil {
		return claimFinding{}
	}
	cfg := &h.issuer.cfg
	claim := set[cfg.HostClaim]
	if claim.form == claimAbsent {
		return claimFinding{Sources: []string{source}, Received: set.listNames("")}
	}
	return claimFinding{
		Sources: []string{source}, Form: claim.form, Received: claim.texts, Members: set.listNames(cfg.HostClaim + "."),
		Allowed: slices.ContainsFunc(claim.texts, func(v string) bool { return slices.Contains(cfg.HostValues, v) }),
	}
}

// combine returns the finding with the higher claimForm, or else the union of both.
func (f claimFinding) combine(other claimFinding) claimFinding {
	switch {
	case f.Form > other.Form:
		return f
	case f.Form < other.Form:
		return other
	}
	return claimFinding{
		Sources: slices.Concat(f.Sources, other.Sources), Form: f.Form, Allowed: f.Allowed || other.Allowed,
		Received: slices.Concat(f.Received, other.Received), Members: slices.Concat(f.Members, other.Members),
	}
}

// isFinal reports whether UserInfo, judging by its latest result, cannot change the finding in the tokens.
func (f claimFinding) isFinal(info userInfoResult) bool {
	outranks := f.Form > info.Form || f.Form == info.Form && f.Allowed
	return f.Form == claimPlain || info.Known && outranks
}

// logExclusion logs what an excluded account has instead, which reveals a typo in the configuration.
func (h HostRule) logExclusion(user bridge.UserID, f claimFinding) {
	o, now := h.issuer, time.Now()
	message, received := "account may not host: the claim has none of oidc.host_values", f.Received
	switch {
	case f.Form == claimAbsent:
		message = "account may not host: the identity provider has not sent oidc.host_claim in these sources"
	case f.Form == claimPlain && len(f.Received) == 0 && len(f.Members) > 0:
		message, received = "account may not host: the claim is a list of objects; set oidc.host_claim to one of their members", f.Members
	}
	list, sources := strings.Join(shortenList(received), ", "), strings.Join(f.Sources, ", ")
	key := sha256.Sum256([]byte(string(user) + "\n" + sources + "\n" + list))
	if _, logged := o.exclusions.get(key, now); logged {
		return
	}
	o.exclusions.put(key, introspectionResult{until: now.Add(hostLogInterval)}, now)
	o.cfg.Log.Info(message, "user", string(user), "claim", o.cfg.HostClaim, "sources", sources, "received", list)
}

// shortenList returns as many of the sorted, distinct texts as fit into a log line. An ellipsis marks a cut.
func shortenList(texts []string) []string {
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	space := 2 * maxCause
	for i, text := range texts {
		if len(text) > space {
			return append(texts[:i], bridge.Truncate(text, space)+"…")
		}
		space -= len(text)
	}
	return texts
}
