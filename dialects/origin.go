package dialects

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"

	"dragoman/bridge"
)

// CheckOrigin returns Forbidden in development mode for a request from a page of another host.
func (e *Env) CheckOrigin(r *http.Request) error {
	if e.Dev && !hasLocalOrigin(r) {
		return bridge.Errorf(bridge.Forbidden, "origin not allowed: in development mode only pages on this host may connect; use a configuration file to allow others")
	}
	return nil
}

// hasLocalOrigin reports whether a request has no Origin header or comes from a page on this host. Development
// mode admits every client that can reach the server, which would otherwise include any web page open in the
// developer's browser.
func hasLocalOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" {
		return true
	}
	u, err := url.Parse(origin)
	if err != nil || u.Scheme == "" { // the origin "null" can be any page in a sandboxed frame
		return false
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return true // a local file or an installed application
	}
	page, asked := strings.ToLower(u.Hostname()), strings.ToLower(hostname(r.Host))
	if ip, err := netip.ParseAddr(page); err == nil {
		return ip.IsLoopback() || page == asked
	}
	if page == "localhost" || strings.HasSuffix(page, ".localhost") {
		return true
	}
	if name, err := os.Hostname(); err == nil && (strings.EqualFold(page, name) || strings.EqualFold(page, name+".local")) {
		return true
	}
	// Any DNS name can be pointed at this host, so a matching name is not enough for a loopback client. A remote
	// client, if the operator allows those, may use any name of the server.
	return page == asked && !Remote(r).IsLoopback()
}

// hostname is a host without its port.
func hostname(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		return h
	}
	return strings.Trim(host, "[]")
}
