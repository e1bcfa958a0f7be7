package sip_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog/catalogtest"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
)

func TestCallerJoinsAndUsesKeys(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		voice := bridge.NewPublicationID()
		w.do(bridge.Publish{Publication: bridge.Publication{ID: voice, Audio: bridge.Live}})
		p := w.phone()
		p.Call()
		w.hears("id")
		w.press("12#*" + siptest.ID + "#")
		w.hears("pin")
		if len(w.peer().Sends()) > 0 || !w.caller().ID.IsZero() {
			w.Fatal("the caller is in the room without a PIN")
		}
		p.Press(siptest.PIN + "*")
		w.hears("help")
		if c := w.caller(); c.Name != "Phone ***567" || c.Role != bridge.Speaker || !slices.Equal(w.peer().Sends(), []bridge.PublicationID{voice}) {
			w.Errorf("the caller is %+v and hears %v", c, w.peer().Sends())
		}
		w.press("1")
		w.hears("unmuted")
		w.press("2")
		w.hears("hand-up")
		w.do(bridge.LowerHands{})
		w.hears("hand-down")
		w.do(bridge.Mute{})
		w.hears("muted")
		w.do(bridge.DisableMicrophones{})
		w.hears("force-muted")
		w.do(bridge.EnableMicrophones{})
		w.hears("help")
		w.do(bridge.Mute{Force: true})
		w.hears("force-muted")
		w.do(bridge.Unpublish{ID: voice})
		if len(w.peer().Sends()) > 0 {
			w.Error("an ended stream is still mixed")
		}
		p.Do(200, "INVITE", siptest.Offer("sendonly"))
		p.Do(200, "INVITE", "")
		if n := w.look("r").Room.Members; n != 2 {
			w.Errorf("%d participants after hold", n)
		}
		p.Do(200, "BYE", "")
		if !w.caller().ID.IsZero() || !w.peer().Closed() {
			w.Error("the caller has not left")
		}
		p.Do(481, "BYE", "")
	})
}

func TestGuessingIsLimited(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		for i := range 3 { // each call has another number
			p := w.phoneAt(trunkIP, strings.Repeat("7", 6+i), siptest.ID)
			p.Call()
			w.hears("pin")
			w.press(strings.Repeat("0", 20))
			w.hears("wrong", "pin")
			w.press(strings.Repeat("0", 10))
			w.hears("wrong", "goodbye")
			p.Accept("BYE", "")
		}
		w.phone().Call()
		w.press(siptest.ID + "0000000000" + siptest.ID + siptest.PIN)
		w.hears("limited", "goodbye")
	})
}

func TestSilentCallerIsHungUp(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		p := w.phone()
		p.Call()
		p.Accept("BYE", "")
	})
}

func TestWaitingRoom(t *testing.T) {
	inWorld(t, func(w *world) { w.spec.WaitingRoom = true }, func(w *world) {
		w.do(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}})
		p := w.join("Record-Route: <sip:proxy.test;lr>")
		id := w.caller().ID
		for range 2 {
			w.hears("waiting")
			if len(w.peer().Sends()) > 0 {
				w.Error("a waiting caller hears the room")
			}
			w.do(bridge.Admit{Target: id, OK: true})
			w.hears("joined", "muted", "help")
			if len(w.peer().Sends()) != 1 || len(w.look("r").Publications) != 2 {
				w.Error("an admitted caller has no media")
			}
			w.do(bridge.SendToWaiting{Target: id})
			p.Accept("INVITE", siptest.Offer("sendrecv"))
		}
		w.do(bridge.Kick{Target: id})
		if bye := p.Accept("BYE", ""); bye.Route() == nil || bye.Recipient.Host != "phone.invalid" {
			w.Errorf("the BYE ignores the route set:\n%s", bye)
		}
	})
}

func TestBanAppliesToOneNumber(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.join()
		w.do(bridge.Kick{Target: w.caller().ID, Ban: true})
		w.join()
		w.hears("refused", "goodbye")
		w.phoneAt(trunkIP, "+49307654321", siptest.ID).Call()
		w.press(siptest.PIN)
		w.hears("joined", "muted", "help")
	})
}

func TestCallerWaitsForItsRoom(t *testing.T) {
	inWorld(t, func(w *world) { w.store.Room = "later" }, func(w *world) {
		w.join()
		w.hears("not-started")
		w.must(w.rooms.Create(w.Context(), bridge.Spec{ID: "later"}))
		<-time.After(5 * time.Second)
		w.hears("joined", "muted", "help")
	})
}

func TestRecordingNoticeAndConsent(t *testing.T) {
	inWorld(t, func(w *world) { w.spec.Consent = bridge.ConsentAsk }, func(w *world) {
		w.do(bridge.Record{On: true})
		w.join()
		w.press("0")
		w.hears("recording-ask", "joined", "muted", "help")
		for _, key := range "343" {
			w.press(string(key))
			if got := w.look("r").Room.Records(w.caller()); got != (key == '3') {
				w.Errorf("after key %c, recorded is %v", key, got)
			}
		}
		w.do(bridge.Record{})
		w.hears("consent-yes", "recording-off")
	})
}

func TestConsentOutlastsABreakoutRoom(t *testing.T) {
	inWorld(t, func(w *world) { w.spec.Consent = bridge.ConsentAsk }, func(w *world) {
		w.do(bridge.Record{On: true})
		w.join()
		w.hears("recording-ask", "joined", "muted", "help")
		w.press("3")
		w.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "a"}, Members: []bridge.ParticipantID{w.caller().ID}}}})
		w.hears("breakout", "muted")
		w.do(bridge.CloseBreakouts{})
		w.hears("recording", "main-room", "muted")
		if !w.look("r").Room.Records(w.caller()) {
			w.Error("the caller is not recorded after the return")
		}
	})
}

func TestCallerWithoutNoticeIsNotRecorded(t *testing.T) {
	for _, startsFirst := range []bool{true, false} {
		inWorld(t, nil, func(w *world) {
			w.do(bridge.Record{On: startsFirst})
			w.phone().Do(200, "INVITE", siptest.Offer("sendonly"))
			w.press(siptest.ID + siptest.PIN)
			w.do(bridge.Record{On: true})
			if w.look("r").Room.Records(w.caller()) {
				w.Error("the caller is recorded without a notice")
			}
			if w.press("3"); !w.look("r").Room.Records(w.caller()) {
				w.Error("the caller is not recorded after consenting")
			}
		})
	}
}

func TestRestartedRecordingIsAnnouncedLast(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.join()
		for _, on := range []bool{true, false, true} {
			w.do(bridge.Record{On: on})
		}
		w.hears("recording")
	})
}

func TestKeysBelongToTheApplicationOfARule(t *testing.T) {
	inWorld(t, withRule("42", persist.DispatchRule{Room: "r"}), func(w *world) {
		w.phone().Call()
		w.press("42#")
		w.press("12*")
		w.hears()
		w.do(bridge.Mute{})
		w.press("1")
		w.hears("unmuted")
		events, err := w.mo.Drain(w.Context())
		w.must(err)
		var keys string
		for _, e := range events {
			if d, ok := e.(bridge.Data); ok && d.Topic == dialects.TopicKey {
				keys += string(d.Data)
			}
		}
		if keys != "12*1" {
			w.Errorf("the room has received the keys %q", keys)
		}
	})
}

func TestBreakoutRoom(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.do(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}})
		w.join()
		w.press("1")
		w.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "a"}, Members: []bridge.ParticipantID{w.caller().ID}}}})
		<-time.After(time.Minute)
		if !slices.Contains(w.peer().Prompts(), "breakout") || len(w.peer().Sends()) != 0 {
			w.Errorf("in the group: prompts %v, streams %v", w.peer().Prompts(), w.peer().Sends())
		}
		w.do(bridge.CloseBreakouts{})
		<-time.After(2 * time.Minute)
		if !slices.Contains(w.peer().Prompts(), "main-room") || len(w.peer().Sends()) != 1 || len(w.look("r").Publications) != 2 {
			w.Errorf("after the group: prompts %v, streams %v", w.peer().Prompts(), w.peer().Sends())
		}
	})
}

func TestBreakoutRoomAnnouncesItsEnd(t *testing.T) {
	for _, closesEarly := range []bool{false, true} {
		inWorld(t, nil, func(w *world) {
			w.join()
			plan := []bridge.GroupPlan{{Group: bridge.Group{Name: "a"}, Members: []bridge.ParticipantID{w.caller().ID}}}
			w.do(bridge.OpenBreakouts{Groups: plan, Duration: 2 * time.Minute})
			<-time.After(50 * time.Second)
			early := slices.Contains(w.peer().Prompts(), "breakout-ending")
			if closesEarly {
				w.do(bridge.CloseBreakouts{})
			}
			<-time.After(20 * time.Second)
			if prompts := w.peer().Prompts(); early || slices.Contains(prompts, "breakout-ending") == closesEarly {
				w.Errorf("closed early: %t, announced early: %t, prompts %v", closesEarly, early, prompts)
			}
		})
	}
}

func TestDispatchRules(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store.CallRoutes = []persist.CallRoute{
			{ID: "ST_1", Trunk: &persist.Trunk{Numbers: []string{"+200"}}},
			{ID: "SDR_1", Secret: "42", Rule: &persist.DispatchRule{Room: "call", Append: persist.AppendCallee, AttrPrefix: "sip."}},
		}
	}, func(w *world) {
		w.phone().Call()
		w.hears("id")
		w.phoneAt(trunkIP, number, "200").Call()
		w.hears("pin-hash")
		w.press("4#")
		w.hears("wrong", "pin-hash")
		w.press("42#")
		at := w.look("call_200")
		if a := at.Participants[0].Attrs; a["sip.phoneNumber"] != "***567" || a["sip.trunkID"] != "ST_1" || at.Publications[0].Audio != bridge.Live {
			w.Errorf("the room is %+v", at)
		}
	})
}

func TestPrompts(t *testing.T) {
	languages := catalogtest.New("de")
	all, _ := sip.LoadPrompts(nil, "")
	german, _ := sip.LoadPrompts(languages.Default(), "")
	unspoken, _ := sip.LoadPrompts(languages.Find(catalogtest.Pseudo), "")
	texts := languages.Default().Messages("sip.")
	if len(all) != len(texts) {
		t.Fatalf("%d prompts are embedded, want %d: run go generate", len(all), len(texts))
	}
	for name, english := range all {
		if texts["sip."+name] == nil || slices.Equal(german[name], english) || !slices.Equal(unspoken[name], english) {
			t.Errorf("the prompt %s lacks its German version, or the English fallback", name)
		}
	}
	dir := t.TempDir()
	for _, c := range []struct {
		name  string
		audio []byte
		valid bool
	}{{"id", []byte("RIFF"), false}, {"id", all["pin"], true}, {"typo", all["pin"], false}} {
		if err := os.WriteFile(filepath.Join(dir, c.name+".opus"), c.audio, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := sip.LoadPrompts(languages.Default(), dir); (err == nil) != c.valid || c.valid && !slices.Equal(got["id"], all["pin"]) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestCallerLearnsOfAgent(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.join()
		w.hears("joined", "muted", "help")
		w.do(bridge.PutDoc{Key: "dispatch", Value: []byte("job")})
		grant := bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener, Dispatch: "dispatch"}
		_, err := w.rooms.Join(w.Context(), bridge.JoinRequest{Room: "r", Kind: bridge.Service, Grant: grant})
		w.must(err)
		w.do(bridge.Lock{On: true})
		w.hears("agent")
	})
}
