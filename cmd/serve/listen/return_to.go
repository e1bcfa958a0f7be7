package listen

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/url"
	"time"

	"github.com/pires/go-proxyproto"
)

// returnGrace is how long a returned connection outlives the node, so that its last frames reach the client.
const returnGrace = time.Second

// returnToProxy connects a client with http.return_to until either side closes. nginx cannot tell TURN from HTTPS
// without ALPN, and decrypts both for the node. To serve such requests here would bypass nginx's access rules and log.
func (g *Group) returnToProxy(client net.Conn) {
	defer client.Close()
	if int(PortOf(client.LocalAddr().String())) == g.cfg.MediaPort {
		return // it comes straight from the public port, so the client has not used TLS
	}
	raw, err := (&net.Dialer{Timeout: g.cfg.HeaderTimeout}).DialContext(g.base, "tcp", g.cfg.ReturnTo)
	if err != nil {
		g.returnWarning.Do(func() {
			g.log.Warn("cannot connect to http.return_to; clients without ALPN get no response", "err", err)
		})
		return
	}
	defer raw.Close()
	defer context.AfterFunc(g.base, func() {
		_ = raw.SetDeadline(time.Now().Add(returnGrace))
		_ = client.SetDeadline(time.Now().Add(returnGrace))
	})()
	if _, err := proxyproto.HeaderProxyFromAddrs(2, client.RemoteAddr(), client.LocalAddr()).WriteTo(raw); err != nil {
		return
	}
	public, _ := url.Parse(g.cfg.PublicURL) // validated
	// The proxy has sent the same bytes unencrypted, so to verify it would protect nothing.
	proxy := tls.Client(raw, &tls.Config{ServerName: public.Hostname(), InsecureSkipVerify: true})
	g.tasks.Go(func() {
		_, _ = io.Copy(proxy, client)
		raw.Close()
	})
	_, _ = io.Copy(client, proxy)
}
