package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"dragoman/cmd/serve"
	"dragoman/dialects/livekit"
)

// tryConnect opens a TCP connection, with TLS unless config is nil, and closes it without sending data.
func tryConnect(ctx context.Context, address string, config *tls.Config) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	connect := dial
	if config != nil {
		connect = (&tls.Dialer{Config: config}).DialContext
	}
	conn, err := connect(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err
}

// checkOutbound connects to a server that the node does not need to start. untested names the step that would have a side effect.
func checkOutbound(ctx context.Context, c *checkup, key, address string, useTLS bool, untested string) Finding {
	var config *tls.Config
	if useTLS {
		config = &tls.Config{RootCAs: c.roots}
	}
	if err := tryConnect(ctx, address, config); err != nil {
		return Finding{key, "warn", "cannot connect to " + address + ": " + err.Error(), "start that server, open the firewall, or correct " + key}
	}
	return Finding{key, "ok", address + " accepts connections; " + untested + " is not tested", ""}
}

// checkWebhooks connects to the receivers of webhooks, the login callbacks and the collector of traces.
func checkWebhooks(ctx context.Context, c *checkup) (found []Finding) {
	for i, hook := range c.cfg.Webhooks {
		found = append(found, checkURL(ctx, c, fmt.Sprintf("webhooks[%d].url", i), hook.URL)...)
	}
	if section, err := serve.LiveKitSection(&c.cfg); err == nil && c.dialectEnabled(livekit.Name) {
		for i, hook := range section.Webhooks {
			found = append(found, checkURL(ctx, c, fmt.Sprintf("dialects.livekit.webhooks[%d].url", i), hook.URL)...)
		}
	}
	for _, a := range c.listAccounts() {
		found = append(found, checkURL(ctx, c, "dialects."+a.Dialect+".callback", a.Callback.URL)...)
	}
	return append(found, checkURL(ctx, c, "traces.endpoint", c.cfg.Traces.Endpoint)...)
}

// checkURL connects to a URL's server, or to its HTTP proxy. Findings omit the path, which may be a secret.
func checkURL(ctx context.Context, c *checkup, key, to string) []Finding {
	u, err := url.Parse(to)
	if err != nil || u.Host == "" {
		return nil // not set, or already reported by validation
	}
	untested := "a request"
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}); proxy != nil {
		u, untested = proxy, "the server behind this proxy"
	}
	address := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme))
	return []Finding{checkOutbound(ctx, c, key, address, u.Scheme == "https", untested)}
}

// checkRegistrars resolves the names of SIP registrars, and connects to the hosts that use TCP or TLS.
func checkRegistrars(ctx context.Context, c *checkup) (found []Finding) {
	for i, t := range c.cfg.SIP.Trunks {
		r, key := t.Register, fmt.Sprintf("sip.trunks[%d].register.server", i)
		switch host, _, err := net.SplitHostPort(r.Server); {
		case r.Server == "":
		case err != nil:
			found = append(found, checkRegistrarDomain(ctx, net.DefaultResolver, key, t))
		case r.Transport == "tcp" || r.Transport == "tls":
			found = append(found, checkOutbound(ctx, c, key, r.Server, r.Transport == "tls", "the registration"))
		default:
			found = append(found, checkRegistrarHost(ctx, key, host))
		}
	}
	return found
}

// checkRegistrarHost only resolves a registrar's name, because UDP has no connection.
func checkRegistrarHost(ctx context.Context, key, host string) Finding {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return Finding{key, "warn", "cannot resolve " + host + ": " + err.Error(), "correct " + key}
	}
	return Finding{key, "ok", host + " resolves to " + addresses[0] + "; the registration is not tested", ""}
}

// tryOwnAddress checks that a connection to an advertised address arrives at the address on which the node listens. If
// the node is running, it checks only that the connection is accepted.
func tryOwnAddress(ctx context.Context, c *checkup, listen, advertised string) error {
	if _, port, _ := net.SplitHostPort(listen); port == "0" { // the port is unknown
		host, _, _ := net.SplitHostPort(advertised)
		_, err := net.DefaultResolver.LookupHost(ctx, host)
		return err
	}
	if c.running {
		return tryConnect(ctx, advertised, nil)
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", listen)
	if err != nil {
		return err
	}
	defer l.Close()
	if err := tryConnect(ctx, advertised, nil); err != nil {
		return err
	}
	defer time.AfterFunc(time.Second, func() { l.Close() }).Stop()
	conn, err := l.Accept()
	if err != nil {
		return errOtherHost
	}
	return conn.Close()
}

var errOtherHost = errors.New("another host or process accepted the connection")

// checkOwnAddress grades tryOwnAddress. No response is only a warning, because NAT may not work from inside.
func checkOwnAddress(ctx context.Context, c *checkup, key, listen, advertised string) Finding {
	err := tryOwnAddress(ctx, c, listen, advertised)
	if err == nil {
		return Finding{key, "ok", "advertising " + advertised, ""}
	}
	f := Finding{key, "warn", advertised + " does not reach this node: " + err.Error(), "set " + key + " to an address of this host; behind NAT, check it from another host"}
	if _, unresolved := errors.AsType[*net.DNSError](err); unresolved || errors.Is(err, errOtherHost) {
		f.Grade = "fail"
	}
	return f
}

// checkSIPAddress checks that sip.address reaches this node.
func checkSIPAddress(ctx context.Context, c *checkup) []Finding {
	listen := cmp.Or(c.cfg.SIP.Listen, c.cfg.SIP.TLSListen)
	_, port, err := net.SplitHostPort(listen)
	if err != nil || c.cfg.SIP.Address == "" {
		return nil
	}
	return []Finding{checkOwnAddress(ctx, c, "sip.address", listen, net.JoinHostPort(c.cfg.SIP.Address, port))}
}
