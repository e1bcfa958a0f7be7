package sip_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/emiago/sipgo/sip"

	"dragoman/bridge"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/locate"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/memnet"
)

const closedPort = 7999

// withDialer lets the server open connections in memory. The trunk has the network 192.0.2.0/29, and every host name
// resolves to the given addresses.
func withDialer(addresses ...string) func(*world) {
	return func(w *world) {
		w.dialled = make(chan net.Conn, 100)
		w.cfg.Trunks[0].Networks = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/29"), netip.MustParsePrefix("10.0.0.0/8")}
		w.cfg.Dial = func(_ context.Context, _ netip.Addr, to netip.AddrPort) (net.Conn, error) {
			if to.Port() == closedPort {
				return nil, net.ErrClosed
			}
			near, far := memnet.Pipe(w.listener.Addr(), net.TCPAddrFromAddrPort(to), 1<<16, func() bool { return true })
			w.dialled <- far
			return near, nil
		}
		w.cfg.Locate = func(_ context.Context, host string, _ uint16, transport string) (all []locate.Target, _ error) {
			for _, a := range addresses {
				all = append(all, locate.Target{Transport: transport, Addr: netip.MustParseAddrPort(a), Name: host})
			}
			return all, nil
		}
	}
}

// acceptAt returns the next connection that the server opens, which must lead to an address.
func (w *world) acceptAt(address string) *siptest.Phone {
	w.Helper()
	select {
	case conn := <-w.dialled:
		if conn.LocalAddr().String() != address {
			w.Fatalf("the server has connected to %v, want %s", conn.LocalAddr(), address)
		}
		return siptest.NewPhone(w, conn, number, "100")
	case <-time.After(10 * time.Minute):
		w.Fatalf("the server has not connected to %s", address)
		return nil
	}
}

func (w *world) kick() { w.do(bridge.Kick{Target: w.caller().ID}) }

func refuseNext(p *siptest.Phone, status int, headers ...wire.Header) {
	res := wire.NewResponseFromRequest(p.Next().(*wire.Request), status, "No", nil)
	for _, h := range headers {
		res.AppendHeader(h)
	}
	p.Send(res.String())
}

func TestCallOutlivesItsConnection(t *testing.T) {
	inWorld(t, withDialer("192.0.2.200:7000", "10.0.0.1:7000", "192.0.2.2:7999", "192.0.2.3:7000"), func(w *world) {
		w.join("Supported: timer", "Session-Expires: 90;refresher=uas").Close()
		for range 3 {
			p := w.acceptAt("192.0.2.3:7000")
			if p.Accept("INVITE", siptest.Offer("sendrecv")); !p.Next().(*wire.Request).IsAck() {
				w.Error("no ACK follows")
			}
			p.Close()
		}
		w.kick()
		w.acceptAt("192.0.2.3:7000").Accept("BYE", "")
	})
}

func TestOpenConnectionIsUsedFirst(t *testing.T) {
	inWorld(t, withDialer("192.0.2.3:7000"), func(w *world) {
		w.join().Close()
		w.phoneAt("192.0.2.4", number, "100") // another host of the trunk
		other := w.phone()
		if w.kick(); len(w.dialled) > 0 {
			w.Error("the server has opened a connection")
		}
		refuseNext(other, 481) // another telephone behind the same address
		w.acceptAt("192.0.2.3:7000").Accept("BYE", "")
	})
}

func TestUnauthenticatedConnectionIsNotBorrowed(t *testing.T) {
	inWorld(t, func(w *world) { withDialer("192.0.2.3:7000")(w); withDigestTrunk(w) }, func(w *world) {
		p, stranger := w.phone(), w.phone()
		p.Call(w.authorization(p))
		w.press(siptest.ID + siptest.PIN)
		p.Close()
		w.kick()
		w.acceptAt(p.Via).Accept("BYE", "")
		stranger.Send(stranger.Text("OPTIONS", ""))
		if req, ok := stranger.Next().(*wire.Request); ok {
			w.Errorf("the stranger has received\n%s", req)
		}
	})
}

func TestSilentConnectionIsReplaced(t *testing.T) {
	inWorld(t, withDialer("192.0.2.3:7000"), func(w *world) {
		w.join()
		w.kick()
		w.acceptAt("192.0.2.3:7000").Accept("BYE", "")
	})
}

func TestAnswerReopensTheConnection(t *testing.T) {
	inWorld(t, withDialer("192.0.2.3:7000"), func(w *world) {
		p := w.phone()
		p.Via = "pbx.invalid:7001"
		p.Send(p.Text("INVITE", siptest.Offer("sendrecv")))
		p.Response()
		p.Close()
		if res := w.acceptAt(trunkIP + ":7001").Next().(*wire.Response); !res.IsSuccess() {
			w.Errorf("the response is\n%s", res)
		}
	})
}

// withTLS moves the listener to TLS, with a certificate that the server also trusts.
func withTLS(w *world) {
	public, key, err := ed25519.GenerateKey(nil)
	w.must(err)
	template := &x509.Certificate{DNSNames: []string{"*.nodes.test", "meet.test", "pbx.test"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	w.must(err)
	cert := &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	cert.Leaf, err = x509.ParseCertificate(der)
	w.must(err)
	w.cfg.TLSConfig = &tls.Config{RootCAs: x509.NewCertPool(), GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert, nil }}
	w.cfg.TLSConfig.RootCAs.AddCert(cert.Leaf)
	w.cfg.TCP, w.cfg.TLS = nil, w.listener
}

func (w *world) securePhone(serverName string) *siptest.Phone {
	p := w.phone()
	p.Conn = tls.Client(p.Conn, &tls.Config{ServerName: serverName, InsecureSkipVerify: true})
	return p
}

func TestContactUnderTLS(t *testing.T) {
	for _, c := range []struct{ configured, serverName, uri, want string }{
		{"", "a.nodes.test", "sip:100@meet.test", "sip:a.nodes.test:5060;transport=tls"},
		{"", "", "sip:100@b.nodes.test", "sip:b.nodes.test:5060;transport=tls"},
		{"", "other.test", "sips:100@other.test", "sips:meet.test:5060"},
		{"", "", "sip:100@192.0.2.9", "sip:192.0.2.9:5060;transport=tls"},
		{"c.nodes.test", "meet.test", "sip:100@meet.test", "sip:c.nodes.test:5060;transport=tls"},
		{"2001:db8::9", "meet.test", "sips:100@meet.test", "sips:[2001:db8::9]:5060"},
	} {
		inWorld(t, func(w *world) { withTLS(w); w.cfg.TLSName = c.configured }, func(w *world) {
			p := w.securePhone(c.serverName)
			p.Send(strings.Replace(p.Text("INVITE", siptest.Offer("sendrecv")), "sip:100@dragoman.test", c.uri, 1))
			if got := p.Response().Contact().Address.String(); got != c.want {
				w.Errorf("%+v: the Contact is %s", c, got)
			}
		})
	}
}

func TestNewTLSConnectionIsVerified(t *testing.T) {
	for host, valid := range map[string]bool{"pbx.test": true, "other.test": false} {
		inWorld(t, func(w *world) { withTLS(w); withDialer("192.0.2.3:7000")(w) }, func(w *world) {
			p := w.securePhone("meet.test")
			p.Contact = host + ";transport=tcp"
			p.Call()
			w.press(siptest.ID + siptest.PIN)
			p.Close()
			w.kick()
			p = w.acceptAt("192.0.2.3:7000")
			secure := tls.Server(p.Conn, w.cfg.TLSConfig)
			if err := secure.Handshake(); (err == nil) != valid {
				w.Fatalf("handshake with %s: %v", host, err)
			}
			if p.Conn = secure; valid {
				p.Accept("BYE", "")
			}
		})
	}
}

func TestRegistrationTriesEachServer(t *testing.T) {
	inWorld(t, func(w *world) {
		withDialer("192.0.2.200:7000", "192.0.2.1:7999", "192.0.2.2:7000", "192.0.2.3:7000", "192.0.2.4:7000")(w)
		w.cfg.Trunks[0].Register = sip.Registration{Server: "provider.test", Transport: "tcp", Username: "100"}
	}, func(w *world) {
		w.acceptAt("192.0.2.2:7000").Accept("REGISTER", "") // and does not respond to the refresh
		refuseNext(w.acceptAt("192.0.2.3:7000"), 503)
		w.acceptAt("192.0.2.4:7000").Accept("REGISTER", "")
		if synctest.Wait(); w.server.Stats().Registered != 1 {
			w.Error("the server is not registered")
		}
	})
}

func TestRegistrationNames(t *testing.T) {
	for _, c := range []struct{ username, login, from string }{
		{"+4930123456", "ann@example.org", "sip:+4930123456@provider.test"},
		{"ann@example.org", "", "sip:ann@example.org"},
	} {
		inWorld(t, func(w *world) {
			withDialer("192.0.2.2:7000")(w)
			w.cfg.Trunks[0].Register = sip.Registration{Server: "provider.test", Transport: "tcp", Username: c.username, Login: c.login, Password: password}
		}, func(w *world) {
			p := w.acceptAt("192.0.2.2:7000")
			refuseNext(p, 401, wire.NewHeader("WWW-Authenticate", `Digest realm="r", nonce="n"`))
			req := p.Accept("REGISTER", "")
			if req.From().Address.String() != c.from || !strings.Contains(req.String(), `username="ann@example.org"`) {
				w.Errorf("the request is\n%s", req)
			}
		})
	}
}

func TestRefusalsAreReportedAtALimitedRate(t *testing.T) {
	var reports []string
	inWorld(t, func(w *world) {
		w.cfg.OnRefusal = func(from netip.Addr, reason string) {
			reports = append(reports, from.String()+" "+reason[strings.Index(reason, "sip."):])
		}
	}, func(w *world) {
		scan := func() {
			for _, host := range "11234566" {
				w.phoneAt("198.51.100."+string(host), number, "100")
				synctest.Wait()
			}
		}
		scan()
		w.join()
		w.peer().Fire(bridge.PeerRefused{Addr: netip.MustParseAddr("198.51.100.1")})
		<-time.After(time.Minute)
		scan()
		want := []string{"198.51.100.5 sip.trunks[].addresses", "198.51.100.1 sip.trunks[].media_addresses", "198.51.100.6 sip.trunks[].addresses"}
		if len(reports) != 7 || !slices.Equal(reports[4:], want) {
			w.Errorf("the reports are %q", reports)
		}
	})
}

func TestRefusedRegistrationKeepsItsConnection(t *testing.T) {
	var lookups atomic.Int32
	inWorld(t, func(w *world) {
		withDialer("192.0.2.2:7000")(w)
		lookUp := w.cfg.Locate
		w.cfg.Locate = func(ctx context.Context, host string, port uint16, transport string) ([]locate.Target, error) {
			lookups.Add(1)
			return lookUp(ctx, host, port, transport)
		}
		w.cfg.Trunks[0].Register = sip.Registration{Server: "provider.test", Transport: "tcp", Username: "100"}
	}, func(w *world) {
		p := w.acceptAt("192.0.2.2:7000")
		refuseNext(p, 503)
		refuseNext(p, 404)
		if p.Accept("REGISTER", ""); lookups.Load() != 3 {
			w.Errorf("%d lookups for three attempts", lookups.Load())
		}
	})
}

func TestRefreshThatAllHopsRefuseKeepsTheCall(t *testing.T) {
	inWorld(t, withDialer("192.0.2.2:7000", "192.0.2.3:7000"), func(w *world) {
		p := w.phone()
		p.Via = trunkIP + ":7999"
		p.Call("Session-Expires: 90", "Allow: UPDATE")
		w.press(siptest.ID + siptest.PIN)
		p.Close()
		refuseNext(w.acceptAt("192.0.2.2:7000"), 503)
		refuseNext(w.acceptAt("192.0.2.3:7000"), 503)
		if <-time.After(40 * time.Second); w.caller().ID.IsZero() {
			w.Error("the call has ended")
		}
	})
}

func TestShutdownAlsoNotifiesTheSource(t *testing.T) {
	inWorld(t, withDialer("192.0.2.2:7000"), func(w *world) {
		p := w.join("Session-Expires: 90", "Allow: UPDATE")
		p.Next() // ignores the refresh, so that the Contact becomes the hop
		w.acceptAt("192.0.2.2:7000").Accept("UPDATE", "")
		synctest.Wait()
		go w.server.Close()
		p.Accept("BYE", "")
	})
}
