package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge/gate"
	"dragoman/cmd/serve"
	"dragoman/dialects/k3k"
)

// checkDependencies contacts the identity provider.
func checkDependencies(ctx context.Context, c *checkup) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var found []Finding
	issuer := serve.PingIssuer(ctx, c.cfg)
	switch {
	case errors.Is(issuer, gate.ErrNoKeys): // tokens may still be verified by introspection
		found = append(found, Finding{
			"oidc.issuer", "warn", c.cfg.OIDC.Issuer + " is reachable, but the node " + issuer.Error(),
			"make the jwks_uri of its discovery document reachable from this host",
		})
		found = append(found, checkIssuersClock(ctx, c)...)
	case issuer != nil:
		found = append(found, Finding{
			"oidc.issuer", "fail", c.cfg.OIDC.Issuer + ": " + errorCause(issuer),
			"the provider must serve /.well-known/openid-configuration under this URL, and report exactly this URL as its issuer",
		})
	case c.cfg.OIDC.Issuer != "":
		found = append(found, Finding{"oidc.issuer", "ok", c.cfg.OIDC.Issuer + " is reachable and serves its keys; client IDs, secrets and redirect URIs are not tested", ""})
		found = append(found, checkIssuersClock(ctx, c)...)
	case !c.cfg.Dev && c.dialectEnabled(k3k.Name):
		found = append(found, Finding{"oidc.issuer", "warn", "not set: k3k clients can join only as guests", "set oidc.issuer and oidc.client_ids"})
	}
	return found
}

// checkIssuersClock compares the local clock with the identity provider's, because tokens have a validity period.
func checkIssuersClock(ctx context.Context, c *checkup) []Finding {
	answer, err := request(ctx, http.MethodGet, strings.TrimSuffix(c.cfg.OIDC.Issuer, "/")+"/.well-known/openid-configuration")
	if err != nil {
		return nil // discovery has just succeeded, and tokens do not depend on this request
	}
	theirs, err := http.ParseTime(answer.Header.Get("Date"))
	apart := time.Since(theirs).Round(time.Second)
	skew := cmp.Or(c.cfg.OIDC.Skew, gate.DefaultSkew)
	if err != nil || apart.Abs() <= skew+time.Second { // the Date header has a resolution of one second
		return nil
	}
	return []Finding{{
		"oidc.skew", "fail", fmt.Sprintf("this host's clock is %s off from that of %s, so the issuer's tokens are rejected", apart, c.cfg.OIDC.Issuer),
		"synchronize both clocks with NTP (chrony, systemd-timesyncd), or raise oidc.skew",
	}}
}
