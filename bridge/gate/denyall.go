package gate

import (
	"context"

	"dragoman/bridge"
)

// DenyAll refuses every token and password, so that only guests can join. It implements bridge.Identity and
// bridge.Gate.
type DenyAll struct{}

var (
	_ bridge.Identity = DenyAll{}
	_ bridge.Gate     = DenyAll{}
)

// Issuer implements bridge.Identity.
func (DenyAll) Issuer() (name, url string) { return "none", "" }

// ByIDToken implements bridge.Identity.
func (DenyAll) ByIDToken(context.Context, bridge.Secret) (bridge.Principal, error) {
	return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "logins are disabled on this server; join as a guest")
}

// ByAccessToken implements bridge.Identity.
func (d DenyAll) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	return d.ByIDToken(ctx, token)
}

// Admit implements bridge.Gate. It returns Forbidden rather than Unauthenticated, so that the attempt does not
// count towards the login rate limit.
func (DenyAll) Admit(context.Context, bridge.Credentials) (bridge.Principal, error) {
	return bridge.Principal{}, bridge.Errorf(bridge.Forbidden, "logins are disabled on this server")
}

// Failed implements bridge.Gate.
func (DenyAll) Failed(bridge.Credentials) {}
