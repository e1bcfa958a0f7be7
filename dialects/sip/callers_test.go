package sip_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/sip/siptest"
)

const (
	anonymous   = "sip:anonymous@anonymous.invalid"
	personal    = "sip:" + number + "@phone.test"
	switchboard = "sip:+49309000000@phone.test"
	asserted    = "P-Asserted-Identity: "
)

// callFrom enters keys in a call that is given as the From URI and further headers.
func (w *world) callFrom(call []string, keys string) *siptest.Phone {
	p := w.phone()
	p.From = call[0]
	p.Call(call[1:]...)
	w.press(keys)
	return p
}

func TestCallersAreToldApart(t *testing.T) {
	type call = []string
	for name, c := range map[string]struct {
		first, second call
		same          bool
	}{
		"anonymous":          {call{anonymous}, call{anonymous}, false},
		"placeholder":        {call{"sip:Restricted@phone.test"}, call{"sip:Restricted@phone.test"}, false},
		"two identities":     {call{anonymous, asserted + "<tel:+49301>"}, call{anonymous, asserted + "<tel:+49302>"}, false},
		"one identity":       {call{anonymous, asserted + "tel:+49301, sip:a@b"}, call{anonymous, asserted + `"Doe, \" <1>" <sip:+49301@b>`}, true},
		"withheld later":     {call{"sip:0301234567@phone.test", asserted + personal}, call{anonymous, asserted + personal}, true},
		"asserted extension": {call{personal, asserted + "<sip:11@b>"}, call{personal, asserted + "<sip:12@b>"}, false},
		"asserted company":   {call{"sip:11@b", asserted + personal}, call{"sip:12@b", asserted + personal}, false},
		"Remote-Party-ID":    {call{personal, "Remote-Party-ID: <sip:11@b>;party=calling"}, call{personal, "Remote-Party-ID: <sip:12@b>"}, false},
		"shared number":      {call{switchboard}, call{switchboard}, false},
		"one extension":      {call{switchboard, asserted + "<sip:11@b>"}, call{switchboard, asserted + "<sip:11@b>"}, true},
		"tel URI":            {call{"tel:" + number}, call{personal}, true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) { w.cfg.Trunks[0].SharedNumbers = []string{"0309000000"} }, func(w *world) {
				const keys = siptest.ID + siptest.PIN
				p := w.callFrom(c.first, keys)
				w.do(bridge.Mute{Force: true})
				p.Do(200, "BYE", "")
				synctest.Wait()
				w.callFrom(c.second, keys)
				if muted := w.look("r").Publications[0].Audio == bridge.ForceMuted; muted != c.same {
					w.Errorf("the second call is force-muted: %v", muted)
				}
				w.do(bridge.Kick{Target: w.caller().ID, Ban: true})
				if w.callFrom(c.first, keys); w.caller().ID.IsZero() != c.same {
					w.Errorf("the third call is refused: %v", !c.same)
				}
			})
		})
	}
}

func TestWithheldNumberStaysHidden(t *testing.T) {
	for _, call := range [][]string{
		{anonymous, asserted + personal}, {personal, "Privacy: critical; ID"}, {personal, "Remote-Party-ID: <" + personal + ">;privacy=full"},
	} {
		inWorld(t, func(w *world) { withRule("", persist.DispatchRule{Room: "r"})(w); w.cfg.ShowNumbers = true }, func(w *world) {
			w.callFrom(call, "")
			if p := w.caller(); p.Name != "Phone" || p.Attrs["phoneNumber"] != "***" {
				w.Errorf("%q: the caller is %+v", call, p)
			}
		})
	}
}

func TestWrongPINsLimitOnlyTheirID(t *testing.T) {
	for _, from := range []string{anonymous, personal} {
		for id, joins := range map[string]bool{"1111111111": true, siptest.ID: false} {
			inWorld(t, nil, func(w *world) {
				for range 4 {
					w.callFrom([]string{from}, strings.Repeat(id+"0000000000", 3))
				}
				if w.callFrom([]string{from}, siptest.ID+siptest.PIN); w.caller().ID.IsZero() == joins {
					w.Errorf("after wrong PINs of %s for %s, the caller joins: %v", from, id, !joins)
				}
			})
		}
	}
}

func TestAnonymousCallerDoesNotExemptAShortPIN(t *testing.T) {
	inWorld(t, withRule("42", persist.DispatchRule{Room: "r"}), func(w *world) {
		for _, keys := range []string{"42#", "1#2#3#", "1#2#3#", "1#2#3#", "1#2#3#", "42#"} {
			w.callFrom([]string{anonymous}, keys)
		}
		w.hears("limited", "goodbye")
	})
}

func TestKeysByBothRTPAndINFO(t *testing.T) {
	const keys = siptest.ID + siptest.PIN
	for name, send := range map[string]func(i int, rtp, info func(string)){
		"RTP first":  func(i int, rtp, info func(string)) { rtp(keys[i : i+1]); info(keys[i : i+1]) },
		"INFO first": func(i int, rtp, info func(string)) { info(keys[i : i+1]); rtp(keys[i : i+1]) },
		"INFO lags": func(i int, rtp, info func(string)) {
			if rtp(keys[i : i+1]); i%4 == 3 {
				info(keys[i-3 : i+1])
			}
		},
		"RTP is lossy": func(i int, rtp, info func(string)) {
			if info(keys[i : i+1]); i%3 != 0 {
				rtp(keys[i : i+1])
			}
		},
	} {
		inWorld(t, nil, func(w *world) {
			p := w.phone()
			p.Call()
			for i := range keys {
				send(i, w.press, func(keys string) { p.Press(keys); synctest.Wait() })
				<-time.After(300 * time.Millisecond)
			}
			if c := w.caller(); c.ID.IsZero() || !c.Hand.IsZero() { // the PIN ends with the key that raises the hand
				w.Errorf("%s: the caller is %+v", name, c)
			}
		})
	}
}

func TestMultipartAnd100rel(t *testing.T) {
	multipart := func(boundary string, parts ...string) string {
		return fmt.Sprintf("--%s\r\n%s\r\n--%[1]s--\r\n", boundary, strings.Join(parts, "\r\n--"+boundary+"\r\n"))
	}
	const mixed, isup = "Content-Type: multipart/mixed;boundary=", "Content-Type: application/isup\r\nContent-Disposition: signal;handling="
	sdp := "Content-Type: application/sdp\r\n\r\n" + strings.TrimSpace(siptest.Offer("sendonly"))
	for body, status := range map[string]int{
		multipart("b", isup+"optional\r\n\r\n\x01\x00\r\n\xff", sdp):    200,
		multipart("b", sdp, "Content-Type: application/gtd\r\n\r\nIAM"): 200,
		multipart("b", mixed+"c\r\n\r\n"+multipart("c", sdp)):           200,
		multipart("b", sdp, isup+"required\r\n\r\n\x01"):                415,
		multipart("c", sdp): 400,
	} {
		inWorld(t, nil, func(w *world) {
			p := w.phone()
			if res := p.Do(status, "INVITE", body, mixed+"b", "Require: 100rel"); status == 200 && !strings.Contains(string(res.Body()), "a=recvonly") {
				w.Errorf("the response does not answer the offer:\n%s", res)
			}
			p.Do(481, "PRACK", "")
		})
	}
}

func TestRestartIsAnnounced(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		warn := func(at time.Time) {
			synctest.Wait()
			for _, s := range w.rooms.Sessions() {
				s.Warn(at)
			}
		}
		w.phone().Call()
		warn(time.Now().Add(time.Minute))
		w.hears("id", "restart")
		w.press(siptest.ID + siptest.PIN)
		w.hears("joined", "muted", "help", "restart")
		warn(time.Time{})
		w.hears("restart-off")
	})
}

func TestDrainingNodeStartsNoMeeting(t *testing.T) {
	for _, running := range []bool{true, false} {
		inWorld(t, nil, func(w *world) {
			if !running {
				w.must(w.mo.Do(w.Context(), bridge.CloseRoom{Reason: bridge.ByEnd}))
				synctest.Wait()
			}
			w.rooms.SetArrivalPolicy(func(_ context.Context, a bridge.Arrival, _ bridge.StandingFunc) (func(bool), error) {
				if a.Room != "" {
					return nil, bridge.ErrDraining
				}
				return func(bool) {}, nil
			})
			p := w.join()
			w.hears("restart", "goodbye")
			p.Accept("BYE", "")
		})
	}
}

// A trunk tries another node only if the INVITE is refused.
func TestBusyNodeRefusesAKnownMeetingBeforeTheAnswer(t *testing.T) {
	twoPINs := func(w *world) {
		withRule("1", persist.DispatchRule{Room: "new"})(w)
		second := persist.CallRoute{ID: "SDR_2", Secret: "2", Rule: &persist.DispatchRule{Room: "r", Trunks: []string{"pbx"}}}
		w.store.CallRoutes = append(w.store.CallRoutes, second)
	}
	for name, c := range map[string]struct {
		change func(*world)
		called string
		status int
	}{
		"no ID":                        {nil, "100", 200},
		"a number that is no ID":       {nil, "3012345678", 200},
		"the ID of a running meeting":  {nil, siptest.ID, 200},
		"the ID of a new meeting":      {func(w *world) { w.store.Room = "new" }, siptest.ID, 503},
		"a rule for a running meeting": {withRule("", persist.DispatchRule{Room: "r"}), "100", 200},
		"a rule for new meetings":      {withRule("", persist.DispatchRule{Room: "r", Random: true}), "100", 503},
		"a PIN for a new meeting":      {withRule("1", persist.DispatchRule{Room: "new"}), "100", 503},
		"a PIN for each":               {twoPINs, "100", 200},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, c.change, func(w *world) {
				w.rooms.SetArrivalPolicy(func(_ context.Context, a bridge.Arrival, _ bridge.StandingFunc) (func(bool), error) {
					if a.Room != "" && a.Room != "r" {
						return nil, bridge.Errorf(bridge.Unavailable, "busy").WithReason("refusal.serverFull")
					}
					return func(bool) {}, nil
				})
				w.phoneAt(trunkIP, number, c.called).Do(c.status, "INVITE", siptest.Offer("sendrecv"))
			})
		})
	}
}

func TestIndividualRoomDependsOnlyOnFrom(t *testing.T) {
	inWorld(t, withRule("", persist.DispatchRule{Room: "call", Append: persist.AppendCaller}), func(w *world) {
		w.callFrom([]string{personal, asserted + switchboard}, "")
		w.look(bridge.RoomID(fmt.Sprintf("call_%x", ids.PseudoAddress("caller " + number).AsSlice()[1:8])))
	})
}
