package main

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/config"
	"dragoman/dialects/asn/rose"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// harClient sends requests to a node and records them as Chromium does.
type harClient struct {
	t       *testing.T
	url     string
	entries []any
}

func (h *harClient) record(method, url, body string, messages []any) {
	h.entries = append(h.entries, map[string]any{"_webSocketMessages": messages, "request": map[string]any{
		"method": method, "url": url, "postData": map[string]string{"text": body},
		"headers": []map[string]string{{"name": "user-agent", "value": "Client/1"}, {"name": "cookie", "value": "sesame"}},
	}})
}

func (h *harClient) call(method, path, authorization, body string) (response struct{ ID, Ticket string }) {
	h.t.Helper()
	r, _ := http.NewRequest(method, h.url+path, strings.NewReader(body))
	r.Header, r.Close = http.Header{"Authorization": {authorization}, "Content-Type": {"application/json"}, "User-Agent": {"Client/1"}}, true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		h.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, _ := io.ReadAll(resp.Body)
	json.Unmarshal(data, &response)
	h.record(method, h.url+path, body, nil)
	return response
}

// send returns when the node has handled the frames. A frame that is not a JSON object is binary.
func (h *harClient) send(path, protocols string, frames ...string) {
	h.t.Helper()
	url := "ws" + strings.TrimPrefix(h.url, "http") + path
	ws, _, err := (&websocket.Dialer{Subprotocols: strings.Fields(protocols)}).Dial(url, http.Header{"User-Agent": {"Client/1"}})
	if err != nil {
		h.t.Fatal(path, err)
	}
	defer ws.Close()
	var messages []any
	for _, f := range frames {
		opcode, data := websocket.TextMessage, f
		if f[0] != '{' {
			opcode, data = websocket.BinaryMessage, base64.StdEncoding.EncodeToString([]byte(f))
		}
		ws.WriteMessage(opcode, []byte(f))
		messages = append(messages, map[string]any{"type": "send", "opcode": opcode, "data": data})
	}
	ws.WriteMessage(websocket.PingMessage, nil)
	ws.SetPongHandler(func(string) error { return io.EOF })
	ws.SetReadDeadline(time.Now().Add(testkit.Timeout))
	for err == nil {
		var data []byte
		_, data, err = ws.ReadMessage()
		messages = append(messages, map[string]any{"type": "receive", "opcode": 1, "data": string(data)})
	}
	h.record("GET", url, "", messages)
}

func TestUnsupportedIsTheSameOnANodeAndInAHARFile(t *testing.T) {
	n := testnode.Start(t, testnode.Options{Config: func(c *config.Config) { c.Recorder.Dir = t.TempDir() }})
	h := &harClient{t: t, url: n.URL()}
	h.send("/ahoy/", "conference-protocol", `{"messageType":"CONFERENCE_JOIN_request","conferenceID":"r","password":"sesame"}`,
		`{"messageType":"DANCE_request"}`, `{"messageType":"DANCE_request"}`, `{"messageType":"<b>\u001b[2J\n"}`)
	h.send("/spreed/ws?t=sesame", "", `{"Type":"Self"}`, `{"Type":"Dance"}`)
	h.call("GET", "/spreed/api/v1/config", "", "")
	h.call("POST", "/spreed/api/v1/pipelines/sesame", "", "")
	h.send("/nkmedia/", "", `{"class":"core","subclass":"user","cmd":"login","tid":1,"data":{"user":"ann","password":"sesame"}}`,
		`{"class":"media","subclass":"room","cmd":"list","tid":2}`, `{"class":"media","subclass":"call","cmd":"create","tid":3}`,
		`{"class":"media","subclass":"session","cmd":"start","tid":4,"data":{"type":"proxy"}}`)
	invoke := func(id int64) string {
		return string(rose.BER.Encode(&rose.Message{Invoke: &rose.Invoke{InvokeID: 1, OperationID: &id}}))
	}
	h.send("/asn/ws", "", invoke(1706), invoke(77))
	h.call("GET", "/asn/ws/client/ucserverversion", "", "")
	h.call("POST", "/asn/rest/asnDance", "", `{}`)
	room := "/k3k/v1/rooms/" + h.call("POST", "/k3k/v1/rooms", "Bearer ann", `{}`).ID
	h.call("PUT", room+"/streaming_targets/0123456789?key=sesame", "Bearer ann", `{"key":"sesame"}`)
	h.send("/k3k/signaling", "k3k-signaling-json-v1.0 ticket#"+h.call("POST", room+"/start", "Bearer ann", `{}`).Ticket,
		`{"namespace":"control","payload":{"action":"join","display_name":"Ann"}}`, `{"namespace":"control","payload":{"action":"dance"}}`,
		`{"namespace":"media","payload":{"action":"dance"}}`, `{"namespace":"whiteboard","payload":{"action":"initialize"}}`)
	token, _ := auth.NewAccessToken("devkey", "secret").SetIdentity("ann").SetSIPGrant(&auth.SIPGrant{Admin: true}).
		SetVideoGrant(&auth.VideoGrant{Room: "lk", RoomJoin: true, RoomCreate: true, RoomRecord: true, IngressAdmin: true}).ToJWT()
	h.send("/livekit/rtc?protocol=15&access_token="+token, "", "\x70\x01", "\xa0\x06\x01", `{"danceRequest":{}}`)
	for _, file := range []protoreflect.FileDescriptor{livekit.File_livekit_room_proto, livekit.File_livekit_egress_proto, livekit.File_livekit_sip_proto} {
		service := file.Services().Get(0)
		for i := range service.Methods().Len() {
			h.call("POST", "/livekit/twirp/"+string(service.FullName())+"/"+string(service.Methods().Get(i).Name()), "Bearer "+token, `{}`)
		}
	}
	h.call("POST", "/livekit/twirp/livekit.RoomService/Dance", "Bearer "+token, `{}`)
	h.call("POST", "/livekit/twirp/livekit.Ballroom/Dance", "Bearer "+token, `{}`)
	h.record("GET", "https://other.example/v1/sesame", "", nil)
	h.record("GET", "wss://other.example/ws", "", []any{map[string]any{"type": "send", "opcode": 1, "data": `{"type":"sesame"}`}})

	fromNode := want(t, exitOK, "unsupported", "--url", n.Admin())
	contains(t, strings.Join(strings.Fields(fromNode), " "), "ahoy DANCE_request 2 Client/1", `<b>\x1b[2J\x0a`, "spreed Dance", "POST /api/v1/pipelines/*",
		"media/call/create", "media/session/create with type proxy", "operation 77", "asnDance", "PUT /v1/rooms/*/streaming_targets/*", "control/dance",
		"media/dance", "whiteboard/initialize", "field 100", "danceRequest", "Egress/StartWebEgress", "RoomService/Dance", "Ballroom/Dance")
	har, _ := json.Marshal(map[string]any{"log": map[string]any{"entries": h.entries}})
	code, fromFile, stderr := dragoman("unsupported", write(t, "meeting.har", string(har)))
	if code != exitFailed || fromFile != fromNode || strings.Contains(fromFile+stderr, "sesame") {
		t.Errorf("exit code %d\n%s%s\nthe node has:\n%s", code, fromFile, stderr, fromNode)
	}

	h.call("POST", "/livekit/twirp/livekit.Egress/StartWebEgress", "Bearer "+token, `{}`)
	contains(t, want(t, exitOK, "unsupported", "--url", n.Admin(), "--dialect", "livekit", "-o", "json"), `"Egress/StartWebEgress"`)
}

func TestUnsupportedInTranscripts(t *testing.T) {
	recorded, _ := filepath.Glob("../../dialects/*/testdata/recorded/*.jsonl")
	if len(recorded) < 6 {
		t.Fatalf("recorded meetings: %v", recorded)
	}
	want(t, exitOK, append([]string{"unsupported"}, recorded...)...)
	const oneClient = `{"transcript":1,"dialect":"asn","title":"","needs":[]}
{"who":"a","do":"dial","path":"/ws"}
{"do":"incomplete"}
{"who":"a","dir":">","msg":{"invoke":{"invokeID":{"$ref":"id"},"operationName":"asnDance"}}}
`
	contains(t, want(t, exitFailed, "unsupported", write(t, "one.jsonl", "\ufeff"+strings.ReplaceAll(oneClient, "\n", "\r\n"))), "asnDance   1")
	contains(t, want(t, exitFailed, "unsupported", write(t, "tap.jsonl", oneClient+`{"who":"a","dir":">","text":"","note":"omitted"}`)), "lacks 1 binary frames")
	contains(t, want(t, exitFailed, "unsupported", write(t, "cut.jsonl", oneClient[:len(oneClient)-9])), "cut off", "line 4")
	contains(t, want(t, exitFailed, "unsupported", write(t, "typo.jsonl", strings.Replace(oneClient, ",", ",,", 1))), "line 1: header: invalid JSON")
}

func TestUnsupportedReadsHARVariants(t *testing.T) {
	const har = `{"log":{"creator":{"name":"Firefox"},"entries":[
{"request":{"method":"GET","url":"wss://old.example/signaling","headers":[]},"response":{"status":101}},
{"request":{"method":"GET","url":"https://ann:sesame@old.example/v1/users/me","postData":null}},
{"request":{"method":"OPTIONS","url":"https://old.example/v1/users/me"}},
{"request":{"method":"PUT","url":"https://old.example/v1/events/sesame/shared_folder","headers":[{"name":"User-Agent","value":"Büro"}]}}
]}}`
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + har)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for _, text := range []string{har, "\ufeff" + har, strings.ReplaceAll("\n"+har+"\n\n", "\n", "\r\n"), strings.ReplaceAll(har, "\n", ""), string(wide)} {
		contains(t, want(t, exitFailed, "unsupported", write(t, "a.har", text)),
			"PUT /v1/events/*/shared_folder   1       Büro", "HTTP requests checked: 2", "has no WebSocket frames")
	}
	supported := write(t, "a.har", strings.NewReplacer("PUT", "GET", "/shared_folder", "").Replace(har))
	want(t, exitFailed, "unsupported", supported)
	want(t, exitOK, "unsupported", "--http-only", supported)

	for text, why := range map[string]string{
		"": "is empty", har[:200]: "cut off in line 3", string(wide[:201]): "cut off", har + har: "after line 6", "\x1f\x8b\x08": "compressed",
		"sesame": "invalid JSON in line 1", `{"log":"sesame"}`: "unexpected type", `{"sesame":1}`: "log.entries is missing",
		`{"log":{"entries":[{"_webSocketMessages":[{"type":"sesame"}]}]}}`: "entry 1: a WebSocket message has an unknown type",

		"{\n  \"transcript\": 1\n}\n": "line 1: header: invalid JSON: the line ends inside a value",
	} {
		if got := want(t, exitFailed, "unsupported", write(t, "a.har", text)); !strings.Contains(got, why) || strings.Contains(got, "sesame") {
			t.Errorf("%q: got %q, want %q", text, got, why)
		}
	}
	if err := os.Truncate(supported, maxCaptureSize+1); err != nil {
		t.Fatal(err)
	}
	contains(t, want(t, exitFailed, "unsupported", supported), "larger than 256 MiB")
}
