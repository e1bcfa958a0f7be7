package doctor

import (
	"context"
	"net/url"
	"strings"
)

// checkProxy checks that clients have HTTPS, and that a reverse proxy is trusted.
func checkProxy(_ context.Context, c *checkup) []Finding {
	u, err := url.Parse(c.cfg.HTTP.PublicURL)
	if c.cfg.Dev || err != nil {
		return nil
	}
	behind := u.Scheme == "https" && c.cfg.TLS.Mode == "off"
	switch {
	case c.cfg.HTTP.PublicURL == "" && c.cfg.TLS.Mode == "off":
		return []Finding{{"https", "warn", "HTTPS is not configured: browsers allow camera and microphone access only over HTTPS", "set tls.mode, or use a reverse proxy and set http.public_url"}}
	case behind && len(c.cfg.HTTP.TrustedProxies) == 0:
		return []Finding{{
			"reverse proxy", "warn", "all clients appear to have the proxy's address, so one client's failed logins rate-limit all of them",
			"set http.trusted_proxies to the proxy's address, and make the proxy send X-Forwarded-For and X-Forwarded-Proto",
		}}
	case behind:
		return []Finding{{"reverse proxy", "ok", strings.Join(c.cfg.HTTP.TrustedProxies, ", ") + " is trusted to report client addresses", ""}}
	}
	return nil
}
