package spreed

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// noPolicy is the setting that turns the Content-Security-Policy off.
const noPolicy = "none"

// moduleYouTube names the web client's YouTube module.
const moduleYouTube = "youtube"

// setSecurityHeaders sets the security headers of a page. An empty policy omits Content-Security-Policy.
func setSecurityHeaders(w http.ResponseWriter, policy string) {
	h := w.Header()
	if policy != "" {
		h.Set("Content-Security-Policy", policy)
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Permissions-Policy", "camera=(self), microphone=(self), display-capture=(self)")
}

// policy returns the Content-Security-Policy of the page at root. The original client needs inline
// styles, avatars from any host, and blobs for presentations and YouTube, which inherit this
// policy.
func (s *server) policy(root *url.URL) string {
	switch {
	case s.cfg.ContentSecurityPolicy == noPolicy:
		return ""
	case s.cfg.ContentSecurityPolicy != "":
		return s.cfg.ContentSecurityPolicy
	case s.pages.static == nil:
		return "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	}
	scripts, frames := "", ""
	if slices.Contains(s.cfg.Modules, moduleYouTube) {
		scripts = " 'unsafe-eval' https://www.youtube.com https://s.ytimg.com"
		frames = " https://www.youtube.com"
	}
	return strings.Join([]string{
		"default-src 'self'", "script-src 'self'" + scripts, "style-src 'self' 'unsafe-inline'",
		"img-src 'self' data: blob: http: https:", "font-src 'self' data: blob:", "media-src 'self' data: blob:",
		"connect-src 'self' blob: ws://" + root.Host + " wss://" + root.Host, "frame-src 'self' blob:" + frames,
		"object-src 'none'", "base-uri 'self'", "form-action 'self'", "frame-ancestors 'self'",
	}, "; ")
}
