package spreed

import (
	"net/http"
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

// policy returns the Content-Security-Policy of the requested page. The original client needs inline
// styles, and blobs for presentations and YouTube, which inherit this policy. It loads any URL that another client
// names as its picture, so images are limited to the site's own sources.
func (s *server) policy(r *http.Request) string {
	switch {
	case s.cfg.ContentSecurityPolicy == noPolicy:
		return ""
	case s.cfg.ContentSecurityPolicy != "":
		return s.cfg.ContentSecurityPolicy
	case s.pages.static == nil:
		return "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	}
	root, images := s.root(r), "img-src 'self' data: blob:"
	for _, origin := range s.env.ListAvatarOrigins(r) {
		if origin != root.Scheme+"://"+root.Host {
			images += " " + origin
		}
	}
	scripts, frames := "", ""
	if slices.Contains(s.cfg.Modules, moduleYouTube) {
		scripts = " 'unsafe-eval' https://www.youtube.com https://s.ytimg.com"
		frames = " https://www.youtube.com"
	}
	return strings.Join([]string{
		"default-src 'self'", "script-src 'self'" + scripts, "style-src 'self' 'unsafe-inline'",
		images, "font-src 'self' data: blob:", "media-src 'self' data: blob:",
		"connect-src 'self' blob: ws://" + root.Host + " wss://" + root.Host, "frame-src 'self' blob:" + frames,
		"object-src 'none'", "base-uri 'self'", "form-action 'self'", "frame-ancestors 'self'",
	}, "; ")
}
