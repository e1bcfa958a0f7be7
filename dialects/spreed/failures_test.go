package spreed_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// received returns a step in which Cleo receives a document with at least these JSON members.
func received(members string) string {
	return `{"who":"cleo","dir":"<","msg":{"Data":{` + members + `,"$rest":true},"$rest":true}}`
}

func receivedError(code, message string) string {
	return received(`"Type":"Error","Code":"` + code + `","Message":{"$re":".*` + message + `.*"}`)
}

func receivedChat(text string) string {
	return received(`"Type":"Chat","Chat":{"Message":"` + text + `","$rest":true}`)
}

// sends returns a step in which Cleo sends a document.
func sends(kind, body string) string {
	return `{"who":"cleo","dir":">","msg":{"Type":"` + kind + `","` + kind + `":` + body + `}}`
}

const silence = `{"who":"cleo","do":"nothing","for":"1s"}`

// inRoomWithAmy returns the steps by which Cleo joins Amy, who uses another dialect, and then steps.
func inRoomWithAmy(steps ...string) []string {
	return append([]string{
		`{"do":"http","method":"POST","path":"/-/act","body":{"do":"enter","who":"amy","room":"team","name":"Amy"},"expect":{"status":200,"body":{"ok":true,"got":{"$cap":"amy"}}}}`,
		dialCleo, selfCleo, sends("Hello", `{"Name":"team"}`), received(`"Type":"Welcome"`), received(`"Type":"Conference"`),
	}, steps...)
}

func failing[C bridge.Command](w *world) { w.FailCommands(dialecttest.Unreachable[C]) }

func TestUndeliveredRoomChatIsReported(t *testing.T) {
	play(t, failing[bridge.Say], inRoomWithAmy(
		sends("Chat", `{"To":"","Type":"Chat","Chat":{"Message":"hello","NoEcho":true}}`),
		receivedError("unknown", "cannot be reached"),
		received(`"Type":"Joined"`), receivedChat("Your message was not delivered: the room cannot be reached."), received(`"Type":"Left"`),
		silence)...)
}

func TestUndeliveredPrivateChatIsNotConfirmed(t *testing.T) {
	play(t, failing[bridge.Say], inRoomWithAmy(
		sends("Chat", `{"To":"${amy}","Type":"Chat","Chat":{"Message":"hello","Mid":"1","NoEcho":true}}`),
		receivedError("unknown", "cannot be reached"), receivedChat("* Your message was not delivered: the room cannot be reached."),
		silence)...)
}

func TestChatAcrossRoomsIsNotConfirmedWhenItFails(t *testing.T) {
	play(t, failing[bridge.Send],
		`{"who":"dan","do":"dial","path":"/ws"}`,
		`{"who":"dan","dir":"<","msg":{"Data":{"Type":"Self","Id":{"$cap":"dan"},"$rest":true},"$rest":true}}`,
		dialCleo, selfCleo,
		sends("Chat", `{"To":"${dan}","Type":"Chat","Chat":{"Message":"hello","Mid":"1","NoEcho":true}}`),
		receivedError("unknown", "cannot be reached"), receivedChat("* Your message was not delivered: the room cannot be reached."),
		sends("Offer", `{"To":"${dan}","Type":"Offer","Offer":{"type":"offer","sdp":"v=0"}}`),
		receivedError("unknown", "cannot be reached"),
		silence)
}

func TestLongChatIsReported(t *testing.T) {
	play(t, nil, inRoomWithAmy(
		sends("Chat", `{"To":"","Type":"Chat","Chat":{"Message":"`+strings.Repeat("x", 300<<10)+`","NoEcho":true}}`),
		receivedError("bad_request", "longer than"), `{"who":"cleo","do":"ignore"}`)...)
}

func TestRefusedStatusIsReported(t *testing.T) {
	status := func(members string) string { return sends("Status", `{"Type":"Status","Status":{`+members+`}}`) }
	play(t, failing[bridge.Rename], inRoomWithAmy(status(`"displayName":"Cleo"`), receivedError("unknown", "cannot be reached"))...)
	// The second status exceeds the limit only when it is encoded again, with HTML escapes.
	for _, members := range []string{`"x":"` + strings.Repeat("x", 60<<10) + `"`, `"displayName":"a\tb","x":"` + strings.Repeat("<", 20<<10) + `"`} {
		play(t, nil, dialCleo, selfCleo, status(members), receivedError("bad_request", "status"))
	}
}

func TestLongIdentifiersAreRefused(t *testing.T) {
	long := `"` + strings.Repeat("x", 5000) + `"`
	offer := func(member string) string {
		return sends("Offer", `{"To":"${amy}","Type":"Offer","Offer":{"type":"offer","sdp":"v=0",`+member+`}}`)
	}
	for name, step := range map[string]string{
		"Iid":         `{"who":"cleo","dir":">","msg":{"Type":"Self","Iid":` + long + `}}`,
		"room name":   sends("Hello", `{"Name":"team`+strings.Repeat(" ", 5000)+`"}`),
		"_token":      offer(`"_token":` + long),
		"_id":         offer(`"_id":` + long),
		"_conference": offer(`"_conference":` + long),
		"candidate":   sends("Candidate", `{"To":"${amy}","Type":"Candidate","Candidate":{"candidate":`+long+`}}`),
		"Conference":  sends("Conference", `{"Id":`+long+`,"Conference":[]}`),
		"Sessions":    sends("Sessions", `{"Sessions":{"Type":"session","Token":`+long+`}}`),
		"Mid":         sends("Chat", `{"To":"${amy}","Type":"Chat","Chat":{"Message":"hello","NoEcho":true,"Mid":`+long+`}}`),
	} {
		t.Run(name, func(t *testing.T) {
			w := play(t, nil, inRoomWithAmy(step, receivedError("bad_request", "limits.field_size"), `{"who":"cleo","do":"ignore"}`)...)
			if n := w.Env.Counts.Refused.Load(); n != 1 {
				t.Errorf("%d refusals are counted, want 1", n)
			}
		})
	}
}

// TestPendingOffersAreBounded calls many members that never accept.
func TestPendingOffersAreBounded(t *testing.T) {
	const callees = 5
	hello := sends("Hello", `{"Name":"team","Type":"Room"}`)
	var steps []string
	for i := range callees {
		as := strings.NewReplacer("cleo", fmt.Sprint("callee", i))
		steps = append(steps, as.Replace(dialCleo), as.Replace(selfCleo), as.Replace(hello), as.Replace(received(`"Type":"Welcome"`)),
			as.Replace(`{"who":"cleo","do":"ignore"}`))
	}
	steps = append(steps, dialCleo, selfCleo, hello, received(`"Type":"Welcome"`))
	for i := range callees {
		steps = append(steps, sends("Offer", fmt.Sprintf(`{"To":"${callee%d}","Type":"Offer","Offer":{"type":"offer","sdp":"v=0%s"}}`, i, strings.Repeat("x", 900<<10))))
	}
	play(t, nil, append(steps, receivedError("bad_request", "limits.pending_size"), received(`"Type":"Bye"`))...)
}

func TestPageReadsRefusalsInTheChat(t *testing.T) {
	inEachTopology(t, nil, func(_ *testing.T, w *world) {
		w.createVisitorsRoom()
		dan := w.openTab(nil, nil).join().expect("Welcome")
		cleo := w.openTab(nil, http.Header{"User-Agent": {"Mozilla/5.0"}}).join().expect("Welcome")
		w.Join(bridge.ServiceRequest("team", "test")).Must(bridge.Permit{Target: cleo.participantID(), Remove: bridge.Managing | bridge.PublishScreen})
		cleo.expect().send("Room", `"Name":"team","Credentials":{"PIN":"9"}`).expect("Error", "Your request was refused")
		cleo.call(dan.self.ID)
		dan.expect("Offer").answer(cleo.self.ID).expect()
		for _, want := range []string{"not allowed to share your screen", "!refused"} {
			for _, p := range w.Engine.Of(cleo.participantID()) {
				p.Fire(bridge.PeerMessage{Label: "default", Text: true, Data: []byte(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)})
			}
			cleo.expect(want)
		}
	})
}
