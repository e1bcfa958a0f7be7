package sip_test

import (
	"strings"
	"testing"
	"time"

	wire "github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
)

func withRegistration(w *world) {
	withDialer("192.0.2.2:7000")(w)
	w.cfg.Trunks[0].Register = sip.Registration{Server: "provider.test", Transport: "tcp", Username: "100", Password: password}
}

func TestRegistrationIsRefreshedInTime(t *testing.T) {
	const own, other = "Contact: <sip:100@192.0.2.9:5060;transport=tcp>", "Contact: <sip:100@198.51.100.1:5060>"
	for headers, granted := range map[string]time.Duration{
		own + ";expires=4": 4,
		own + ";Expires=4": 4,
		own + ";expires=1": 1,
		own + `;+sip.instance="<urn:uuid:1>"; EXPIRES = 4`: 4,
		own + "\nExpires: 4":                                 4,
		own + ";expires=60\nExpires: 4":                      60,
		other + ";expires=4\n" + own + ";expires=60":         60,
		"Contact: <sip:100@192.0.2.9:31000>;expires=4":       4,
		"m: <sip:100@192.0.2.9>;expires=4\nExpires: 60":      4,
		other + ";expires=60, <sip:100@192.0.2.9>;expires=4": 4,
		own + ";expires=3600":                                600,
	} {
		inWorld(t, withRegistration, func(w *world) {
			p := w.acceptAt("192.0.2.2:7000")
			var all []wire.Header
			for line := range strings.SplitSeq(headers, "\n") {
				name, value, _ := strings.Cut(line, ": ")
				all = append(all, wire.NewHeader(name, value))
			}
			refuseNext(p, 200, all...)
			start := time.Now()
			for buf := make([]byte, 4096); ; { // skip the keep-alives
				w.must(p.SetReadDeadline(time.Time{}))
				n, err := p.Read(buf)
				w.must(err)
				if strings.Contains(string(buf[:n]), "REGISTER") {
					break
				}
			}
			if got := time.Since(start); got != granted*time.Second/2 {
				w.Errorf("%q: the refresh follows after %v", headers, got)
			}
		})
	}
}

var changeCase = strings.NewReplacer(";tag=", ";Tag=", ";branch=", ";BRANCH=", "realm=", "Realm=", "nonce=", "NONCE=", "response=", "Response=")

func TestCaseOfParametersInACall(t *testing.T) {
	inWorld(t, func(w *world) { w.cfg.Trunks[0].Username, w.cfg.Trunks[0].Password = "u", password }, func(w *world) {
		p := w.phone()
		challenge, err := digest.ParseChallenge(p.Do(401, "INVITE", siptest.Offer("sendrecv")).GetHeader("WWW-Authenticate").Value())
		w.must(err)
		credentials, err := digest.Digest(challenge, digest.Options{Method: "INVITE", URI: "sip:100@dragoman.test", Username: "u", Password: password})
		w.must(err)
		tag := p.Do(200, "INVITE", siptest.Offer("sendrecv"), "Authorization: "+changeCase.Replace(credentials.String())).To().Params.GetOr("tag", "")
		p.Send(changeCase.Replace(strings.Replace(p.Text("BYE", ""), tag, strings.ToLower(tag), 1)))
		if res := p.Response(); res.StatusCode != wire.StatusOK {
			w.Errorf("the response to BYE is\n%s", res)
		}
	})
}

func TestCaseOfParametersInAChallenge(t *testing.T) {
	inWorld(t, withRegistration, func(w *world) {
		p := w.acceptAt("192.0.2.2:7000")
		res := wire.NewResponseFromRequest(p.Next().(*wire.Request), 401, "Unauthorized", nil)
		res.AppendHeader(wire.NewHeader("WWW-Authenticate", `DIGEST realm="A=b", nonce="N", Qop = "auth-conf, Auth"`))
		p.Send(changeCase.Replace(res.String()))
		got := p.Accept("REGISTER", "").String()
		if !strings.Contains(got, `realm="A=b", nonce="N"`) || !strings.Contains(got, "qop=auth") {
			w.Errorf("the request is\n%s", got)
		}
	})
}
