package sip_test

import (
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
)

func TestStrangersAreRefused(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		if data, err := io.ReadAll(w.phoneAt("192.0.2.2", number, "100")); len(data) > 0 || err != nil || w.server.Stats().Forbidden != 1 {
			w.Errorf("a stranger read %q, %v", data, err)
		}
	})
}

func TestDigestAuthentication(t *testing.T) {
	inWorld(t, func(w *world) { w.cfg.Trunks = []sip.Trunk{{Name: "t", Username: "pbx", Password: password}} }, func(w *world) {
		p, offer := w.phoneAt("192.0.2.2", number, "100"), siptest.Offer("sendrecv")
		challenge, err := digest.ParseChallenge(p.Do(401, "INVITE", offer).GetHeader("WWW-Authenticate").Value())
		w.must(err)
		authorization := func(password string) string {
			c, err := digest.Digest(challenge, digest.Options{Method: "INVITE", URI: "sip:100@dragoman.test", Username: "pbx", Password: password})
			w.must(err)
			return "Authorization: " + c.String()
		}
		p.Do(403, "INVITE", offer, authorization("wrong"))
		w.phone().Do(401, "INVITE", offer, authorization(password)) // the nonce of another call
		p.Call(authorization(password))
		if got := w.peer().Config.Plain.Networks; len(got) != 1 || got[0].String() != "192.0.2.2/32" {
			w.Errorf("RTP is accepted from %v", got)
		}
	})
}

func TestBadRequestsLeaveOtherCallsAlone(t *testing.T) {
	inWorld(t, func(w *world) { w.cfg.MaxCalls = 2 }, func(w *world) {
		good, p, offer := w.join(), w.phone(), siptest.Offer("sendrecv")
		p.Do(200, "OPTIONS", "")
		p.Do(405, "REGISTER", "")
		p.Do(481, "CANCEL", "")
		for _, c := range []struct {
			status       int
			body, header string
		}{
			{400, "not SDP", "Subject: a"},
			{415, "text", "Content-Type: text/plain"},
			{420, offer, "Require: precondition"},
			{422, offer, "Session-Expires: 30"},
			{400, offer, "Session-Expires: soon"},
			{488, strings.NewReplacer("AVP 8", "AVP 18", "8 PCMA", "18 G729").Replace(offer), "Subject: a"},
			{488, strings.ReplaceAll(offer, "AVP", "SAVP"), "Subject: a"},
		} {
			p.Do(c.status, "INVITE", c.body, c.header)
			synctest.Wait()
		}
		for _, broken := range [][2]string{{"Call-ID", "X"}, {"CSeq: ", "CSeq: x"}} {
			p.Send(strings.Replace(p.Text("INVITE", offer), broken[0], broken[1], 1))
			if res := p.Response(); res.StatusCode != wire.StatusBadRequest {
				w.Errorf("%v: %s", broken, res)
			}
		}
		synctest.Wait()
		w.phone().Call()
		w.phone().Do(503, "INVITE", offer)
		w.draining = true
		good.Do(400, "INVITE", "not SDP")
		good.Do(200, "UPDATE", "")
		synctest.Wait()
		w.phone().Do(503, "OPTIONS", "")
	})
}

func TestRetransmittedInviteIsOneCall(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		p := w.phone()
		invite, start := p.Text("INVITE", siptest.Offer("sendrecv")), time.Now()
		p.Send(invite + invite)
		if first, again := p.Response(), p.Response(); first.String() != again.String() || len(w.engine.Peers()) != 1 {
			w.Errorf("%d peers; responses:\n%s\n%s", len(w.engine.Peers()), first, again)
		}
		if p.Accept("BYE", ""); time.Since(start) != 32*time.Second {
			w.Errorf("without an ACK, the call ended after %v", time.Since(start))
		}
	})
}

func TestSessionTimers(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		timer := []string{"Supported: timer", "Session-Expires: 90"}
		p, start := w.join(timer...), time.Now()
		<-time.After(45 * time.Second)
		if got := p.Do(200, "UPDATE", "", timer...).GetHeader("Session-Expires").Value(); got != "90;refresher=uac" {
			w.Errorf("Session-Expires: %s", got)
		}
		if p.Accept("BYE", ""); time.Since(start) != 105*time.Second {
			w.Errorf("the session expired after %v", time.Since(start))
		}
		p = w.join("Supported: timer", "Session-Expires: 90;refresher=uas", "Allow: INVITE, UPDATE")
		p.Accept("UPDATE", "")
		p.Accept("UPDATE", "")
		p.Do(200, "BYE", "")
		p = w.join("Session-Expires: 90")
		p.Accept("INVITE", siptest.Offer("sendrecv"))
		p.Accept("INVITE", siptest.Offer("sendrecv"))
	})
}

func TestRegistration(t *testing.T) {
	listen := func() *net.UDPConn {
		c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	own, free := listen(), listen()
	free.Close()
	conn, err := net.DialUDP("udp", free.LocalAddr().(*net.UDPAddr), own.LocalAddr().(*net.UDPAddr))
	if err != nil {
		t.Fatal(err)
	}
	provider := siptest.NewPhone(t, conn, number, "100")
	s, err := sip.Start(sip.Config{
		UDP: own, Address: func(a netip.Addr) netip.Addr { return a }, MaxCalls: 1,
		Trunks: []sip.Trunk{{Register: sip.Registration{Server: conn.LocalAddr().String(), Username: "u", Password: password}}},
	}, dialects.Env{Store: &siptest.Store{}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	req, challenge := provider.Next().(*wire.Request), &digest.Challenge{Realm: "provider", Nonce: "n"}
	res := wire.NewResponseFromRequest(req, 401, "Unauthorized", nil)
	res.AppendHeader(wire.NewHeader("WWW-Authenticate", challenge.String()))
	provider.Send(res.String())
	for req.GetHeader("Authorization") == nil {
		req = provider.Accept("REGISTER", "")
	}
	want, _ := digest.Digest(challenge, digest.Options{Method: "REGISTER", URI: "sip:127.0.0.1", Username: "u", Password: password})
	if got := req.GetHeader("Authorization").Value(); got != want.String() {
		t.Errorf("Authorization: %s, want %s", got, want)
	}
	provider.Do(403, "INVITE", siptest.Offer("sendrecv")) // a registration does not admit calls
}

// FuzzRequests sends a request outside and inside of a dialog. The call next to it must survive.
func FuzzRequests(f *testing.F) {
	f.Add("INFO", "Content-Type: application/dtmf-relay", "Signal= 11\r\n")
	f.Add("UPDATE", "Session-Expires: 4294967295;refresher=uas", "")
	f.Add("INVITE", `Authorization: Digest realm="dragoman", nonce="1.2"`, siptest.Offer("inactive"))
	f.Add("INVITE", "Record-Route: <sips:[::1]:99999;lr>\r\nP-Asserted-Identity: <tel:1>\r\nPrivacy: id", "")
	f.Fuzz(func(t *testing.T, method, header, body string) {
		inWorld(t, nil, func(w *world) {
			good, inside, outside := w.join(), w.join(), w.phone()
			for _, p := range []*siptest.Phone{inside, outside} {
				_, _ = io.WriteString(p, p.Text(method, body, header))
			}
			synctest.Wait()
			good.Do(200, "BYE", "")
		})
	})
}
