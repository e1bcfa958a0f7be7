package spreed

import (
	"net/http"
	"regexp"
	"strings"
)

// originOf reads the embedding page's origin from two path segments, such as "https:" and
// "meet.example:8443".
func originOf(scheme, host string) (origin string, ok bool) {
	ok = (scheme == "http:" || scheme == "https:") && hosts.MatchString(host)
	return scheme + "//" + host, ok
}

// hosts matches a host with an optional port. It is strict because the value goes into a policy
// header.
var hosts = regexp.MustCompile(`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?$`)

// serveSandbox serves sandbox/{scheme}/{host}/{name}.html, the isolated frames in which the client displays
// presentations and videos (PROTOCOL.md 1).
func (s *server) serveSandbox(w http.ResponseWriter, r *http.Request) {
	origin, ok := originOf(r.PathValue("scheme"), r.PathValue("host"))
	name, isPage := strings.CutSuffix(r.PathValue("page"), ".html")
	if !ok {
		http.Error(w, "invalid parent origin in the sandbox path", http.StatusBadRequest)
		return
	}
	if s.pages.all == nil || !isPage {
		http.NotFound(w, r)
		return
	}
	t := s.pages.all.Lookup(name + sandboxEnding)
	if t == nil {
		http.NotFound(w, r)
		return
	}
	setSecurityHeaders(w, sandboxPolicy(name, origin))
	f := s.newPageData(r)
	f.Origin, f.Csp = origin, true
	s.render(w, t, f)
}

// sandboxPolicy returns the policy of a sandbox page. It runs content from other participants, so
// it has an opaque origin even if opened directly. The YouTube sandbox is never rendered from
// here: the client only fetches its text.
func sandboxPolicy(name, origin string) string {
	const apart = "default-src 'none'; frame-ancestors 'self'; sandbox allow-scripts"
	switch name {
	case "odfcanvas":
		return apart + "; script-src " + origin + "; img-src data: blob:; font-src data: blob:; style-src 'unsafe-inline'"
	case "pdfcanvas":
		return apart + "; script-src " + origin + " blob: 'unsafe-eval'; worker-src " + origin + " blob:; img-src " + origin + " data: blob:; font-src data: blob:; style-src 'unsafe-inline'"
	}
	return apart
}
