package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/dialects/transcript"
)

const plantedSDP = "v=0\r\no=- 1 1 IN IP4 203.0.113.7\r\ns=-\r\nt=0 0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=ice-pwd:plantedIcePassword\r\na=setup:actpass\r\n"

func marshal(t *testing.T, m proto.Message) []byte {
	t.Helper()
	data, err := proto.Marshal(m)
	if err != nil {
		t.Error(err)
	}
	return data
}

// mockLiveKit sends every kind of credential, and responds to a binary ping.
func mockLiveKit(t *testing.T) *httptest.Server {
	mux := http.NewServeMux()
	mux.HandleFunc("/twirp/livekit.RoomService/CreateRoom", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Type") == "application/json" {
			_, _ = io.WriteString(w, `{"name":"salon","turn_password":"planted-turn-2","metadata":""}`)
			return
		}
		_, _ = w.Write(marshal(t, &livekit.Room{Name: "salon", TurnPassword: "planted-turn-2"}))
	})
	mux.HandleFunc("/rtc", func(w http.ResponseWriter, r *http.Request) {
		ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer ws.Close()
		send := func(m *livekit.SignalResponse) { _ = ws.WriteMessage(websocket.BinaryMessage, marshal(t, m)) }
		send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Join{Join: &livekit.JoinResponse{
			IceServers: []*livekit.ICEServer{{Username: "planted-user", Credential: "planted-turn-1"}},
		}}})
		send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: "planted-refresh"}})
		if r.FormValue("access_token") == "planted-query" { // a replay would try to answer this offer
			send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Offer{Offer: &livekit.SessionDescription{Type: "offer", Sdp: plantedSDP}}})
		}
		for {
			request := &livekit.SignalRequest{}
			kind, data, err := ws.ReadMessage()
			if err != nil || kind != websocket.BinaryMessage || proto.Unmarshal(data, request) != nil {
				return
			}
			if request.GetPing() != 0 {
				send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Pong{Pong: request.GetPing()}})
			}
		}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server
}

func visitLiveKit(t *testing.T, at string) {
	t.Helper()
	create := marshal(t, &livekit.CreateRoomRequest{Name: "salon", Egress: &livekit.RoomEgress{Tracks: &livekit.AutoTrackEgress{
		Output: &livekit.AutoTrackEgress_Azure{Azure: &livekit.AzureBlobUpload{AccountKey: "planted-azure"}},
	}}})
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Post(
		"http://"+at+"/twirp/livekit.RoomService/CreateRoom", "application/protobuf", bytes.NewReader(create))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	ws, _, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+at+"/rtc?access_token=planted-query&join_request=planted-join",
		http.Header{"Authorization": {"Bearer planted-header"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ws.Close() })
	for _, request := range []*livekit.SignalRequest{
		nil, nil,
		{Message: &livekit.SignalRequest_Trickle{Trickle: &livekit.TrickleRequest{CandidateInit: `{"candidate":"candidate:1 1 udp 1 203.0.113.7 9 typ host"}`}}},
		{Message: &livekit.SignalRequest_Ping{Ping: 7}},
	} {
		if request != nil {
			err = ws.WriteMessage(websocket.BinaryMessage, marshal(t, request))
		}
		if _, _, readErr := ws.ReadMessage(); err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
	}
}

// recordLiveKit returns the transcript's file and the recorder's output.
func recordLiveKit(t *testing.T, upstream, dialect string) (file, output string) {
	t.Helper()
	file, output, err := recordVisit(t, upstream, dialect, func(at string) { visitLiveKit(t, at) })
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return file, output
}

func TestRecordRedactsLiveKit(t *testing.T) {
	server := mockLiveKit(t)
	file, output := recordLiveKit(t, server.URL, "livekit")
	data, _ := os.ReadFile(file)
	script, err := transcript.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range script.Steps {
		data = append(data, step.Binary...)
	}
	if text := string(data); strings.Contains(text, "planted") || strings.Contains(text, "203.0.113.7") || strings.Contains(output, "WARNING") {
		t.Errorf("%s\n%s", output, text)
	}
	contains(t, string(data), "refreshToken", "CreateRoom", "salon", `"join"`)
	contains(t, want(t, exitOK, "replay", file, "--target", server.URL, "--set", "name1=salon"), "matches")
}

func TestRecordWarnsOfSecretsItCannotFind(t *testing.T) {
	server := mockLiveKit(t)
	_, output := recordLiveKit(t, server.URL, "other")
	contains(t, output, `WARNING: unknown dialect "other"`, "livekit")
	_, output = recordLiveKit(t, server.URL, "ahoy")
	contains(t, output, "WARNING", "binary messages")
}

func TestRecordRedactsStreamKeys(t *testing.T) {
	const url = "rtmp://live.test/app/planted-key"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { // a LiveKit server quotes the URL
		_ = twirp.WriteError(w, twirp.NotFoundError("stream "+url+" not found"))
	}))
	defer server.Close()
	file, output, err := recordVisit(t, server.URL, "livekit", func(at string) {
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		for _, egress := range []livekit.Egress{livekit.NewEgressProtobufClient("http://"+at, client), livekit.NewEgressJSONClient("http://"+at, client)} {
			_, updated := egress.UpdateStream(t.Context(), &livekit.UpdateStreamRequest{AddOutputUrls: []string{url + "2"}, RemoveOutputUrls: []string{url}})
			_, started := egress.StartEgress(t.Context(), &livekit.StartEgressRequest{RoomName: "salon", Outputs: []*livekit.Output{
				{Config: &livekit.Output_Stream{Stream: &livekit.StreamOutput{Urls: []string{url}}}},
				{Config: &livekit.Output_Segments{Segments: &livekit.SegmentedFileOutput{Output: &livekit.SegmentedFileOutput_S3{
					S3: &livekit.S3Upload{AccessKey: "planted-access", Secret: "planted-secret"},
				}}}},
			}})
			contains(t, fmt.Sprint(updated), url)
			contains(t, fmt.Sprint(started), url)
		}
	}, "--http-only")
	data, _ := os.ReadFile(file)
	if err != nil || strings.Contains(string(data)+output, "planted") {
		t.Errorf("%v\n%s\n%s", err, output, data)
	}
	contains(t, string(data), "UpdateStream", "StartEgress", "not found")
}
