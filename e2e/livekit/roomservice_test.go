//go:build long

package livekit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	protocol "github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// startSDKNode starts a node that serves only the LiveKit dialect.
func startSDKNode(t *testing.T) *node.Node {
	t.Helper()
	return node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{
			"keys": []any{map[string]any{"key": "peer", "secret": peerSecret}},
		}}}
	}})
}

// serviceCall is one RoomService request. In body, $track stands for the sid of ann's microphone and $permission for
// her permission as the server last reported it.
type serviceCall struct {
	method, body string
	fields       string // the compared members of the response, as space-separated paths
	differs      string // Dragoman's result, where it differs on purpose
}

func serviceCalls() []serviceCall {
	const (
		room        = "name metadata max_participants empty_timeout departure_timeout"
		participant = "identity name metadata attributes permission kind"
		ann         = `"room":"r","identity":"ann"`
		nobody      = `"room":"r","identity":"nobody"`
	)
	text := func(n int) string { return `"` + strings.Repeat("x", n) + `"` }
	return []serviceCall{
		{method: "CreateRoom", body: `"name":"defaults"`, fields: room},
		{method: "CreateRoom", body: `"name":"set","metadata":"m","max_participants":3,"empty_timeout":77,"departure_timeout":33`, fields: room},
		{method: "CreateRoom", body: `"name":` + text(256), fields: room},
		{method: "CreateRoom", body: `"name":` + text(257)},
		{method: "CreateRoom", body: `"name":"large","metadata":` + text(512<<10), fields: room},
		{method: "CreateRoom", body: `"name":"larger","metadata":` + text(512<<10+1)},
		{method: "CreateRoom", body: `"name":"extras","replay_enabled":true,"egress":{"tracks":{"filepath":"t"}}`},
		{method: "UpdateSubscriptions", body: ann + `,"track_sids":["unknown"]`},
		{method: "ListRooms", body: `"names":["set","unknown"]`, fields: "rooms.0.name rooms.0.empty_timeout rooms.1"},
		{method: "DeleteRoom", body: `"room":"set"`},
		{method: "DeleteRoom", body: `"room":"unknown"`},
		{method: "UpdateRoomMetadata", body: `"room":"r","metadata":` + text(512<<10), fields: room},
		{method: "UpdateRoomMetadata", body: `"room":"r","metadata":` + text(512<<10+1)},
		{method: "UpdateRoomMetadata", body: `"room":"r"`, fields: room},
		{method: "UpdateRoomMetadata", body: `"room":"defaults"`},
		{method: "ListParticipants", body: `"room":"r"`, fields: "participants.0.identity participants.1"},
		{method: "ListParticipants", body: `"room":"defaults"`},
		{method: "GetParticipant", body: ann, fields: participant},
		{method: "GetParticipant", body: nobody},
		{method: "UpdateParticipant", body: ann + `,"permission":$permission`, fields: participant},
		{method: "UpdateParticipant", body: ann + `,"name":"Ann","metadata":"m","attributes":{"a":"1","b":"2"}`, fields: participant},
		{method: "UpdateParticipant", body: ann + `,"attributes":{"a":""}`, fields: participant},
		{method: "UpdateParticipant", body: ann + `,"name":` + text(257)},
		{method: "UpdateParticipant", body: ann + `,"metadata":` + text(512<<10+1)},
		{method: "UpdateParticipant", body: ann + `,"attributes":{"a":` + text(64<<10) + `}`},
		{method: "UpdateParticipant", body: nobody},
		{method: "MutePublishedTrack", body: ann + `,"track_sid":"$track"`},
		{method: "MutePublishedTrack", body: ann + `,"track_sid":"$track","muted":true`, fields: "track.muted track.source"},
		{method: "MutePublishedTrack", body: ann + `,"track_sid":"$track"`},
		{method: "MutePublishedTrack", body: ann + `,"track_sid":"TR_unknown","muted":true`, differs: "404 not_found"},
		{method: "UpdateSubscriptions", body: ann + `,"track_sids":["$track"]`},
		{method: "SendData", body: `"room":"r","data":"aGk="`},
		{method: "SendData", body: `"room":"r","nonce":"aGk="`},
		{method: "PerformRpc", body: `"room":"r","destination_identity":"ann","method":"echo","payload":"hi"`, fields: "payload"},
		{method: "PerformRpc", body: `"room":"r","destination_identity":"ann","method":"unknown"`},
		{method: "PerformRpc", body: `"room":"r","method":"echo"`},
		{method: "ForwardParticipant", body: nobody + `,"destination_room":"defaults"`, differs: "404 not_found"},
		{method: "MoveParticipant", body: nobody + `,"destination_room":"defaults"`, differs: "404 not_found"},
		{method: "UpdateParticipant", body: ann + `,"permission":{"can_publish":true,"can_publish_sources":["MICROPHONE"]}`, fields: participant},
		{method: "UpdateParticipant", body: ann + `,"metadata":` + text(512<<10), fields: participant},
		{method: "RemoveParticipant", body: nobody},
		{method: "RemoveParticipant", body: ann + `,"revoke_token_ts":1`},
	}
}

// member returns the value at a dotted path of a decoded JSON document, or nil.
func member(v any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		if list, ok := v.([]any); ok && int(key[0]-'0') < len(list) {
			v = list[key[0]-'0']
			continue
		}
		object, _ := v.(map[string]any)
		v = object[key]
	}
	return v
}

// callService calls a method as the administrator of the room r.
func callService(t *testing.T, door guest.Door, method, body string) (status int, response any) {
	t.Helper()
	grant := &auth.VideoGrant{RoomCreate: true, RoomList: true, RoomAdmin: true, Room: "r", DestinationRoom: "defaults"}
	token, err := auth.NewAccessToken(door.Key, door.Secret).SetVideoGrant(grant).ToJWT()
	if err != nil {
		t.Fatal(err)
	}
	url := "http" + strings.TrimPrefix(door.URL, "ws") + "/twirp/livekit.RoomService/" + method
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader("{"+body+"}"))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&response); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, response
}

// runServiceCalls returns the result of each call, in a room in which ann publishes a microphone.
func runServiceCalls(t *testing.T, door guest.Door) (results []string) {
	t.Helper()
	ann, err := door.Dial(t.Context(), "r", "ann", guest.JoinOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Leave()
	echo := func(call lksdk.RpcInvocationData) (string, error) { return call.Payload, nil }
	if err := errors.Join(ann.Publish(guest.Microphone), ann.Room.RegisterRpcMethod("echo", echo)); err != nil {
		t.Fatal(err)
	}
	var info any
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for start := time.Now(); member(info, "tracks.0.sid") == nil; <-poll.C {
		if time.Since(start) > testkit.Timeout {
			t.Fatalf("%s does not list the track: %v", door.URL, info)
		}
		_, info = callService(t, door, "GetParticipant", `"room":"r","identity":"ann"`)
	}
	permission, err := json.Marshal(member(info, "permission"))
	if err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("$track", fmt.Sprint(member(info, "tracks.0.sid")), "$permission", string(permission))
	for _, c := range serviceCalls() {
		status, response := callService(t, door, c.method, fill.Replace(c.body))
		result := fmt.Sprint(status, " ", member(response, "code"))
		for path := range strings.FieldsSeq(c.fields) {
			const newerField = "can_receive_sensitive_data:[] " // the compared server has an earlier version of the protocol
			value := strings.ReplaceAll(fmt.Sprint(member(response, path)), newerField, "")
			result += fmt.Sprintf(" %s=%.300s(%d)", path, value, len(value))
		}
		results = append(results, result)
	}
	return results
}

// TestRoomServiceMatchesLiveKit sends the same calls to a LiveKit server and to a node, and compares the results.
func TestRoomServiceMatchesLiveKit(t *testing.T) {
	t.Parallel()
	server := livekittest.Start(t, livekittest.Options{})
	want := runServiceCalls(t, guest.Door{URL: server.URL(), Key: livekittest.Key, Secret: server.Secret()})
	got := runServiceCalls(t, doorOf(startSDKNode(t)))
	untested := map[string]bool{}
	methods := protocol.File_livekit_room_proto.Services().ByName("RoomService").Methods()
	for i := range methods.Len() {
		untested[string(methods.Get(i).Name())] = true
	}
	for i, c := range serviceCalls() {
		delete(untested, c.method)
		if got[i] != cmp.Or(c.differs, want[i]) {
			t.Errorf("%s {%.100s}\nDragoman: %s\nLiveKit:  %s", c.method, c.body, got[i], want[i])
		}
	}
	if len(untested) > 0 {
		t.Errorf("methods without a call: %v", untested)
	}
}
