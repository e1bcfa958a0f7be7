package lkview

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func decode(t *testing.T, text string) (v any) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return v
}

// receive returns the JSON text of the view's messages for a sequence of frames.
func receive(t *testing.T, v *View, frames ...string) string {
	t.Helper()
	var all []any
	for _, frame := range frames {
		all = append(all, v.Receive(decode(t, frame))...)
	}
	text, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func sdpMessage(kind string, sections ...string) string {
	sdp := "v=0\r\n"
	for _, s := range sections {
		media, id, _ := strings.Cut(s, " ")
		sdp += "m=" + media + " 9 UDP/TLS/RTP/SAVPF 96\r\na=sendonly\r\na=msid:" + id + "\r\n"
	}
	return fmt.Sprintf(`{%q:{"sdp":%q}}`, kind, sdp)
}

// Two servers that announce the same facts in different frames have the same view.
func TestViewIgnoresBatchingAndExtras(t *testing.T) {
	const ann, bob = `"sid":"PA_a","identity":"ann"`, `"sid":"PA_b","identity":"bob"`
	one := receive(t, New(nil),
		`{"join":{"room":{"name":"r","numParticipants":1},"participant":{`+ann+`},"otherParticipants":[{`+bob+`}]}}`, `{"refreshToken":"x"}`)
	other := receive(t, New(nil),
		`{"join":{"room":{"name":"r"},"participant":{`+ann+`,"state":"JOINED"},"serverVersion":"1"}}`, `{"pong":"1"}`,
		`{"update":{"participants":[{`+ann+`,"state":"ACTIVE","version":2},{`+bob+`}]}}`,
		`{"roomUpdate":{"room":{"name":"r","numParticipants":2}}}`, `{"refreshToken":"y"}`, `{"refreshToken":"z"}`,
		`{"subscriptionPermissionUpdate":{"trackSid":"TR_1","allowed":true}}`)
	if one != other || !strings.Contains(one, "bob") {
		t.Errorf("the views differ:\n%s\n%s", one, other)
	}
}

func TestMediaSteps(t *testing.T) {
	const update = `{"update":{"participants":[{"sid":"PA_b","tracks":[{"sid":"TR_v","type":"VIDEO"},{"sid":"TR_a","muted":%v}]}]}}`
	v := New(url.Values{"join_request": {`{"connectionSettings":{"adaptiveStream":true}}`}})
	started := func(want string) {
		t.Helper()
		if got := strings.Join(v.Started(), " "); got != want {
			t.Errorf("started %q, want %q", got, want)
		}
	}
	if text := receive(t, v, fmt.Sprintf(update, true)); !strings.Contains(text, `"muted":false`) {
		t.Errorf("default values are not explicit in %s", text)
	}
	receive(t, v, sdpMessage("answer", "audio PA_b|TR_a x", "video PA_b|camera TR_v"))
	started("")
	receive(t, v, fmt.Sprintf(update, false))
	started("TR_a")
	v.Send(decode(t, `{"trackSetting":{"trackSids":["TR_v"]}}`))
	started("TR_v")
	for _, c := range [][2]string{
		{sdpMessage("offer", "audio s mic"), "[{mic audio}]"},
		{sdpMessage("offer", "audio s mic"), "[]"},
		{sdpMessage("offer", "video s cam"), "[{cam video} {mic }]"},
	} {
		if changes, request := v.Send(decode(t, c[0])); fmt.Sprint(changes) != c[1] || request {
			t.Errorf("%s: changes %v, want %s", c[0], changes, c[1])
		}
	}
}
