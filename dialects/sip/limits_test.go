package sip_test

import (
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/icholy/digest"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
)

func withRule(pin bridge.Secret, rule persist.DispatchRule) func(*world) {
	rule.Trunks = []string{"pbx"}
	return func(w *world) { w.store.CallRoutes = []persist.CallRoute{{ID: "SDR_1", Secret: pin, Rule: &rule}} }
}

func withDigestTrunk(w *world) {
	w.cfg.Trunks = []sip.Trunk{{Name: "t", Username: "pbx", Password: password}}
}

// authorization requests a challenge, and returns the header that answers it.
func (w *world) authorization(p *siptest.Phone) string {
	challenge, err := digest.ParseChallenge(p.Do(401, "INVITE", "").GetHeader("WWW-Authenticate").Value())
	w.must(err)
	c, err := digest.Digest(challenge, digest.Options{Method: "INVITE", URI: "sip:100@dragoman.test", Username: "pbx", Password: password})
	w.must(err)
	return "Authorization: " + c.String()
}

func TestUnacknowledgedCallDoesNotJoin(t *testing.T) {
	for _, setup := range []func(*world){nil, withRule("", persist.DispatchRule{Room: "r"})} {
		inWorld(t, setup, func(w *world) {
			p := w.phone()
			p.Send(p.Text("INVITE", siptest.Offer("sendrecv")))
			if w.press(siptest.ID + siptest.PIN); !w.caller().ID.IsZero() {
				w.Fatal("the caller has joined without an ACK")
			}
			select {
			case <-w.peer().Config.Plain.Confirmed:
				w.Error("RTP may start without an ACK")
			default:
			}
			tag := p.Response().To().Params.GetOr("tag", "")
			p.Send(strings.Replace(p.Text("ACK", ""), "dragoman.test>", "dragoman.test>;tag="+tag, 1))
			if w.caller().ID.IsZero() {
				w.Error("the caller has not joined after the ACK")
			}
			<-w.peer().Config.Plain.Confirmed
		})
	}
}

func TestRequestsOfThirdPartiesAreRefused(t *testing.T) {
	inWorld(t, withDigestTrunk, func(w *world) {
		p, other := w.phone(), w.phoneAt("192.0.2.2", number, "100")
		p.Call(w.authorization(p))
		other.Send(p.Text("BYE", ""))
		if res := other.Next().String(); !strings.HasPrefix(res, "SIP/2.0 403") {
			w.Errorf("the response is %s", res)
		}
		p.Do(200, "BYE", "")
	})
}

func TestCredentialsAdmitOneCall(t *testing.T) {
	inWorld(t, withDigestTrunk, func(w *world) {
		p, offer := w.phone(), siptest.Offer("sendrecv")
		header := w.authorization(p)
		p.Caller = "+49307654321"
		p.Do(401, "INVITE", offer, header)
		p.Caller = number
		p.Do(422, "INVITE", offer, header, "Session-Expires: 30")
		p.Do(401, "INVITE", offer, header)
		header = w.authorization(p)
		again := *p
		p.Call(header)
		<-time.After(15 * time.Second)
		again.Do(401, "INVITE", offer, header)
	})
}

func TestOneAddressCannotTakeAllConnections(t *testing.T) {
	inWorld(t, withDigestTrunk, func(w *world) {
		for range w.cfg.MaxCalls {
			w.phoneAt("192.0.2.2", number, "100")
			synctest.Wait()
		}
		for range 3 { // more than an address may have before it authenticates
			p := w.phone()
			p.Call(w.authorization(p))
		}
	})
}

func TestOneCallCannotTakeAllTransactions(t *testing.T) {
	inWorld(t, func(w *world) { w.cfg.MaxCalls = 2 }, func(w *world) {
		noisy, offer := w.join(), siptest.Offer("sendrecv")
		for range 99 {
			noisy.Do(200, "INVITE", offer)
		}
		noisy.Do(503, "INVITE", offer)
		w.phone().Call()
		noisy.Do(200, "BYE", "")
	})
}

func TestRepeatedACKsStartNoGoroutines(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		p := w.phone()
		p.Send(p.Text("INVITE", siptest.Offer("sendrecv")))
		p.Response()
		before := runtime.NumGoroutine()
		p.Send(strings.Repeat(p.Text("ACK", ""), 100))
		if synctest.Wait(); runtime.NumGoroutine() > before+50 {
			w.Errorf("%d goroutines became %d", before, runtime.NumGoroutine())
		}
	})
}

func TestOversizedMessageClosesItsConnection(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		p := w.phone()
		p.Send(p.Text("OPTIONS", "", "Subject: "+strings.Repeat("a", 30_000)))
		w.must(p.SetReadDeadline(time.Now().Add(time.Second)))
		if data, err := io.ReadAll(p); err != nil || strings.HasPrefix(string(data), "SIP/2.0 200") {
			w.Errorf("read %.20q, %v", data, err)
		}
	})
}

func TestShortPINIsLimitedAfterItsFirstUse(t *testing.T) {
	inWorld(t, withRule("42", persist.DispatchRule{Room: "r"}), func(w *world) {
		call := func(caller, keys string) {
			p := w.phoneAt(trunkIP, caller, "100")
			p.Call()
			w.press(keys)
			p.Do(200, "BYE", "")
			synctest.Wait()
		}
		call(number, "42#")
		for i := range 5 {
			call(strconv.Itoa(i), "1#2#")
		}
		if call("5", "42#"); w.server.Stats().Joined != 1 {
			w.Error("guessing succeeds despite the limit")
		}
		if call(number, "42#"); w.server.Stats().Joined != 2 {
			w.Error("the first caller cannot return")
		}
	})
}

func TestCalleeRuleDoesNotSkipPasswords(t *testing.T) {
	inWorld(t, withRule("", persist.DispatchRule{Append: persist.AppendCallee}), func(w *world) {
		w.phoneAt(trunkIP, number, "r").Call()
		w.hears("refused", "goodbye")
	})
}

func TestWaitingCallerLosesADeletedNumber(t *testing.T) {
	inWorld(t, func(w *world) { w.store.Room = "later" }, func(w *world) {
		w.join()
		w.store.Deleted.Store(true)
		w.must(w.rooms.Create(w.Context(), bridge.Spec{ID: "later"}))
		<-time.After(5 * time.Second)
		w.hears("refused", "goodbye")
	})
}
