package dialects_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"dragoman/dialects"
)

func public(t *testing.T, at string) *url.URL {
	t.Helper()
	if at == "" {
		return nil
	}
	u, err := url.Parse(at)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// requestVia returns a request as a listener receives it, or nil if host is empty.
func requestVia(listener, host string, tls bool) *http.Request {
	if host == "" {
		return nil
	}
	r := httptest.NewRequest(http.MethodGet, "/x", nil)
	r.Host = host
	if tls {
		r.Header.Set("X-Forwarded-Proto", "https")
	}
	at := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(listener))
	return r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, at))
}

// Root and Page return the right URLs for each route and configuration.
func TestRootAndPage(t *testing.T) {
	const shared, own, meet = "127.0.0.1:8080", "0.0.0.0:8081", "https://meet.example"
	for _, c := range []struct {
		name, public     string
		hosts            string
		listener, host   string
		tls, speaks      bool
		wantRoot, wantAt string
	}{
		{"by path", "", "", shared, "meet.lan:8080", false, false, "http://meet.lan:8080/asn/", "http://meet.lan:8080/"},
		{"by path behind a proxy", "", "", shared, "meet.example", true, false, meet + "/asn/", meet + "/"},
		{"by path, and the proxy hides the name", meet, "", shared, "127.0.0.1:8080", false, false, meet + "/asn/", meet + "/"},
		{"by host name", "", "uc.example", shared, "UC.example:8080", false, false, "http://uc.example:8080/", "http://uc.example:8080/"},
		{"by host name behind a proxy", meet + ":8443", "uc.example", shared, "uc.example", false, false, "https://uc.example:8443/", meet + ":8443/"},
		{"by path though there is a host name", meet, "uc.example", shared, "meet.example", true, false, meet + "/asn/", meet + "/"},
		{"by its own port", "", "", own, "meet.lan:8081", false, false, "http://meet.lan:8081/", "http://meet.lan:8080/"},
		{"by its own port with TLS", "", "", own, "meet.lan:8081", true, true, "https://meet.lan:8081/", "https://meet.lan:8080/"},
		{"by its own port, and the address is known", meet, "", own, "meet.lan:8081", false, false, meet + "/asn/", meet + "/"},
		{"an IPv6 address", "", "", own, "[2001:db8::1]:8081", false, false, "http://[2001:db8::1]:8081/", "http://[2001:db8::1]:8080/"},
		{"no request", meet, "", shared, "", false, false, meet + "/asn/", meet + "/"},
		{"no request, and there is a host name", meet, "uc.example", shared, "", false, false, "https://uc.example/", meet + "/"},
		{"no request, and no configuration", "", "", shared, "", false, true, "https://127.0.0.1:8080/asn/", "https://127.0.0.1:8080/"},
	} {
		o := dialects.PublicEndpoints{
			Public: public(t, c.public), Hosts: strings.Fields(c.hosts), Prefix: "/asn/", TLS: c.speaks,
			Bound: func() (string, string) { return shared, own },
		}
		r := requestVia(c.listener, c.host, c.tls)
		if got := o.Root(r).String(); got != c.wantRoot {
			t.Errorf("%s: the root is %s, want %s", c.name, got, c.wantRoot)
		}
		if got := o.Page(r).String(); got != c.wantAt {
			t.Errorf("%s: the page is %s, want %s", c.name, got, c.wantAt)
		}
	}
}

func TestEndpointsWithoutConfiguration(t *testing.T) {
	var o dialects.PublicEndpoints
	if o.Root(nil) != nil || o.Page(nil) != nil || o.JoinMethods(nil) != nil {
		t.Error("the zero value returned a URL without a request")
	}
	if got := o.Root(requestVia("127.0.0.1:1", "a.example", true)).String(); got != "https://a.example/" {
		t.Errorf("Root from the request = %s", got)
	}
	o.NoLobby = true
	if p := o.Page(requestVia("127.0.0.1:1", "a.example", true)); p != nil {
		t.Errorf("Page with NoLobby = %s, want nil", p)
	}
}

func TestJoinMethods(t *testing.T) {
	for _, c := range []struct {
		name, public, hosts, label, own, want string
	}{
		{"by path only", "https://meet.example", "", "", "", "https://meet.example/k3k/"},
		{"an own port for all", "https://meet.example", "", "", "[::]:8083", "http://meet.example:8083/ https://meet.example/k3k/"},
		{"an own port for this machine", "https://meet.example", "", "", "127.0.0.1:8083", "http://127.0.0.1:8083/ https://meet.example/k3k/"},
		{"host names", "https://meet.example:8443", "a.example b.example", "", "", "https://a.example:8443/ https://b.example:8443/ https://meet.example:8443/k3k/"},
		{"a label", "https://meet.example", "", "controller", "", "https://controller.meet.example/ https://meet.example/k3k/"},
		{"a label that is a host name", "https://meet.example", "controller.meet.example", "controller", "", "https://controller.meet.example/ https://meet.example/k3k/"},
		{"a label and an address", "https://192.0.2.1", "", "controller", "", "https://192.0.2.1/k3k/"},
		{"a label and this machine", "", "", "controller", "", "http://controller.localhost:8080/ http://127.0.0.1:8080/k3k/"},
	} {
		o := dialects.PublicEndpoints{
			Public: public(t, c.public), Hosts: strings.Fields(c.hosts), Label: c.label, Prefix: "/k3k/",
			Bound: func() (string, string) { return "127.0.0.1:8080", c.own },
		}
		var got []string
		for _, w := range o.JoinMethods(nil) {
			got = append(got, w.Root.String())
		}
		if s := strings.Join(got, " "); s != c.want {
			t.Errorf("%s: %s, want %s", c.name, s, c.want)
		}
	}
}
