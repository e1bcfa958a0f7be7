package record

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
)

// strip removes the times of steps.
func strip(text string) string {
	var out []string
	for line := range strings.Lines(text) {
		if at := strings.Index(line, `"t":`); at >= 0 {
			end := strings.IndexByte(line[at:], ',')
			line = line[:at] + line[at+end+1:]
		}
		out = append(out, line)
	}
	return strings.Join(out, "")
}

// A browser's offer, plus attributes that only old browsers send.
const browserOffer = "v=0\r\no=- 1 2 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0 1 2\r\na=ice-lite\r\n" +
	"m=audio 9 UDP/TLS/RTP/SAVPF 111 63 0 13\r\nc=IN IP4 0.0.0.0\r\na=rtpmap:111 opus/48000/2\r\na=rtpmap:63 red/48000/2\r\n" +
	"a=rtpmap:0 PCMU/8000\r\na=rtpmap:13 CN/8000\r\na=mid:0\r\na=sendrecv\r\na=setup:actpass\r\na=fingerprint:sha-256 AA\r\n" +
	"a=msid:s1 t1\r\na=extmap:1 urn:ietf:params:rtp-hdrext:ssrc-audio-level\r\na=extmap:2 urn:x a=b\r\na=candidate:1 1 udp 1 1.2.3.4 5 typ host\r\n" +
	"m=video 9 UDP/TLS/RTP/SAVPF 96 97 98\r\nb=AS:500\r\nb=TIAS:500000\r\na=rtpmap:96 VP8/90000\r\na=rtpmap:97 rtx/90000\r\na=rtpmap:98 H264/90000\r\n" +
	"a=rtcp-fb:96 nack\r\na=rtcp-fb:96 nack pli\r\na=rtcp-fb:98 nack\r\na=mid:1\r\na=sendonly\r\na=setup:actpass\r\na=ssrc:5 msid:s1 t2\r\na=ssrc:5 cname:x\r\n" +
	"m=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\na=mid:2\r\na=setup:actpass\r\na=sctp-port:5000\r\n"

func TestGeneralize(t *testing.T) {
	const hex = "00112233445566778899aabbccddeeff"
	const token = "QWxhZGRpbjpvcGVuIHNlc2FtZQ1234567890"
	synctest.Test(t, func(t *testing.T) {
		r := NewTranscriber("x", "t")
		tap := dialects.Tap(r)
		in := func(v any) { tapped(t, tap, dialects.In, v) }
		out := func(v any) { tapped(t, tap, dialects.Out, v) }
		in(map[string]any{"do": "join", "name": "Eve", "password": "hunter2hunter2", "tid": "client-0123456789", "at": 123456789})
		out(map[string]any{
			"id": hex, "once": strings.Repeat("f0", 32), "token": token, "Sid": "only-once", "tid": "client-0123456789", "echo": "hunter2hunter2",
			"now": time.Now(), "ms": time.Now().UnixMilli(), "at": 123456789, "ip": "192.0.2.7", "sdp": browserOffer, "list": []any{hex, "OK", 3, nil},
			"uuid": "01234567-89ab-4def-8123-456789abcdef", "candidate": "candidate:1 1 udp 2130706431 192.0.2.7 9 typ host",
		})
		advanceTime(7 * time.Second)
		in(map[string]any{"to": hex, "path": "/x/" + hex + "/y", "resume": token, "sdp": browserOffer, "text": "${x}"})
		advanceTime(6 * time.Second)
		out("no object")
		var b bytes.Buffer
		if err := r.Script().Write(&b); err != nil {
			t.Fatal(err)
		}
		want := `{"transcript":1,"dialect":"x","title":"t","needs":[]}
{"who":"a","do":"dial","path":"/"}
{"do":"secret","as":"password1"}
{"who":"a","dir":">","msg":{"do":"join","at":123456789,"name":"Eve","password":"${password1}","tid":"client-0123456789"}}
{"who":"a","dir":"<","msg":{"Sid":{"$cap":"sid1"},"at":123456789,"candidate":{"$re":"(?s)(a=)?candidate:.*"},"echo":{"$ref":"password1"},"id":{"$cap":"id1"},` +
			`"ip":{"$any":true},"list":[{"$ref":"id1"},"OK",3,null],"ms":{"$time":"1m"},"now":{"$time":"1m"},"once":{"$cap":"once1"},` +
			`"sdp":{"$cap":"offer1","$sdp":{"type":"offer","application":"sendrecv","audio":"sendrecv","video":"sendonly"}},` +
			`"tid":"client-0123456789","token":{"$cap":"token1"},"uuid":{"$cap":"uuid1"}}}
{"do":"wait","for":"7s"}
{"who":"a","dir":">","msg":{"path":"/x/${id1}/y","resume":{"$ref":"token1"},"sdp":{"$sdp":{"type":"offer","application":"yes","audio":"sendrecv","name":"peer1","video":"sendonly"}},"text":"$${x}","to":{"$ref":"id1"}}}
{"who":"a","dir":"<","msg":"no object","within":"12s"}
`
		if got := strip(b.String()); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
		for _, s := range []string{"hunter2", token, "only-once"} {
			if strings.Contains(b.String(), s) {
				t.Errorf("the secret %q is in the transcript", s)
			}
		}
		if _, err := transcript.Read(&b); err != nil {
			t.Error(err)
		}
	})
}

func tapped(t *testing.T, tap dialects.Tap, dir dialects.Direction, v any) {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	tap.Frame(1, dir, b)
}

// Clients that disconnect together at the end are omitted; a client that disconnects earlier is not.
func TestGroupCloseAtEndIsOmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewTranscriber("x", "t")
		for id := range dialects.ConnID(3) {
			r.Frame(id, dialects.In, []byte("1"))
		}
		advanceTime(time.Second)
		r.closed(0, false, 1000)
		r.Frame(1, dialects.Out, []byte("2"))
		advanceTime(time.Second)
		r.closed(1, false, 1000)
		r.Frame(2, dialects.Out, []byte("3"))
		advanceTime(time.Millisecond)
		r.closed(2, false, 1000)
		var last []string
		for _, s := range r.Script().Steps[6:] {
			last = append(last, s.Who+" "+transcript.StepKind(&s))
		}
		if got := strings.Join(last, ", "); got != " wait, a close, b hear" {
			t.Errorf("ends with %s", got)
		}
	})
}

func TestPausesAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewTranscriber("x", "t")
		for _, pause := range []time.Duration{0, 900, 1240, 27000} {
			advanceTime(pause * time.Millisecond)
			r.Frame(1, dialects.In, []byte("1"))
		}
		var got []string
		for _, s := range r.Script().Steps[2:] {
			got = append(got, fmt.Sprint(s.T, " ", time.Duration(s.For)))
		}
		if want := "900 0s, 2140 1.2s, 2140 0s, 29140 27s, 29140 0s"; strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	})
}

// In real time, a busy host would add a wait step.
func TestRecordingInMemoryIsBounded(t *testing.T) { synctest.Test(t, testMemoryIsBounded) }

func testMemoryIsBounded(t *testing.T) {
	r := NewTranscriber("x", "t")
	r.to.(*memorySink).script.Steps = make([]transcript.Step, transcript.MaxSteps-2)
	for i := range 40 {
		r.Frame(dialects.ConnID(i), dialects.In, []byte("1"))
	}
	if n := len(r.to.(*memorySink).script.Steps); n != transcript.MaxSteps || r.Lost() != 78 {
		t.Errorf("%d steps, %d lost", n, r.Lost())
	}
	if got := r.name(30); got != "c30" {
		t.Errorf("the 31st connection is named %s", got)
	}
	big := NewTranscriber("x", "t")
	big.to.(*memorySink).size = maxRecorded - 100
	big.Frame(1, dialects.In, []byte(`"`+strings.Repeat("x ", 100)+`"`))
	if big.Lost() == 0 {
		t.Error("Lost is 0 although the recording is full")
	}
}

// TestRecordBinary checks that a tap records both text and binary frames.
func TestRecordBinary(t *testing.T) {
	r := NewTranscriber("x", "t")
	r.Frame(1, dialects.In, []byte{0xa1, 0x00})
	r.Frame(1, dialects.Out, []byte(`"x"`))
	steps := r.Script().Steps
	if len(steps) != 3 || string(steps[1].Binary) != "\xa1\x00" || steps[1].Msg.Set || steps[2].Binary != nil {
		t.Errorf("%+v", steps)
	}
}

// advanceTime advances the virtual time of a synctest bubble.
func advanceTime(d time.Duration) { <-time.After(d) }

// NcClient sends the events that it cannot handle back as log entries. A replay must not negotiate their SDP.
func TestSDPInLogEntry(t *testing.T) {
	sdp := transcript.Wish{Type: "offer", Audio: "sendrecv"}.Offer()
	entry := map[string]any{"jsClient_msg1": transcript.Stringify(map[string]any{"sdp": sdp})}
	r := NewTranscriber("nkmedia", "t")
	r.Frame(1, dialects.In, []byte(transcript.Stringify(map[string]any{"cmd": "log", "data": entry})))
	if got := transcript.Stringify(r.Script()); !strings.Contains(got, `"sdp":"(SDP)"`) {
		t.Errorf("got %s", got)
	}
}

// A server refuses a generated user name, and an attestation of an earlier session.
func TestValuesThatTheServerChecks(t *testing.T) {
	for _, c := range []struct{ dialect, server, client, want string }{
		{"nkmedia", `{}`, `{"data":{"user":"jane","user_id":"jane"}}`, `{"user":"jane","user_id":"jane"}`},
		{"spreed", `{"A":"attested"}`, `{"Sessions":{"Token":"attested"}}`, `{"Token":{"$ref":"a1"}}`},
	} {
		r := NewTranscriber(c.dialect, "t")
		r.Frame(1, dialects.Out, []byte(c.server))
		r.Frame(1, dialects.In, []byte(c.client))
		if got := transcript.Stringify(r.Script()); !strings.Contains(got, c.want) {
			t.Errorf("no %s in %s", c.want, got)
		}
	}
}
