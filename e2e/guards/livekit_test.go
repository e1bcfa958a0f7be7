package guards

import (
	"bytes"
	"net/http"
	"strings"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

func livekitTable() *dialectTable {
	idle := map[string]string{
		"/rtc": "joins the room", "/rtc/v1": "joins the room",
		"/rtc/validate": "only validates a request for /rtc", "/rtc/v1/validate": "only validates a request for /rtc/v1",
		"/{$}": "is a health check", "/twirp/livekit.RoomService/": "is the endpoint of the RoomService calls",
		"offer": "is covered by add_track", "trickle": "only affects the sender's peer connection", "sync_state": "only affects the sender's peer connection",
		"track_setting": "only affects the sender's subscriptions", "leave": "only affects the sender's membership", "ping": "only gets a response",
		"ping_req": "only gets a response", "subscription_permission": "only restricts the sender's own tracks",
		"update_audio_track": "only affects the sender's own track", "update_video_track": "only affects the sender's own track",
		"simulate":                   "works only in development mode, where it affects the sender's connection and speaking state",
		"publish_data_track_request": "is covered by TestDataTrackRules", "update_data_subscription": "is covered by TestDataTrackRules",
		"store_data_blob_request": "is covered by TestDataBlobs", "get_data_blob_request": "is covered by TestDataBlobs",
		"unpublish_data_track_request": "only affects the sender's own track",
		"data speaker":                 "is dropped", "data metrics": "is dropped", "data transcription": "is dropped: only agents may send it",
		"data stream_header": "is covered by stream_trailer", "data stream_chunk": "is covered by stream_trailer",
	}
	for _, path := range []string{"Connector/", "PhoneNumberService/", "CloudAgent/", "AgentSimulation/", "Replay/", "SIP/CreateSIPTrunk"} {
		idle["/twirp/livekit."+path] = "is refused as unimplemented"
	}
	for _, packet := range []string{"sip_dtmf", "rpc_request", "rpc_ack", "rpc_response", "encrypted_packet"} {
		idle["data "+packet] = "is handled like data user"
	}
	for _, path := range []string{"/agent", "/livekitagent", livekit.AgentDispatchServicePathPrefix} {
		idle[path] = "needs a token with that grant, signed by the operator; an agent joins at /rtc"
	}
	idle[livekit.EgressPathPrefix] = "needs a token with roomRecord, signed by the operator; the recorder applies the room's consent rule"
	idle[livekit.SIPPathPrefix] = "needs a token with sip.admin, signed by the operator; see TestCallers"
	idle[livekit.IngressPathPrefix] = "needs a token with ingressAdmin, signed by the operator"
	for _, path := range []string{"/whip/v1", "/whip/v1/{secret...}", "/w", "/w/{secret...}"} {
		idle[path] = "is covered by TestWHIP"
	}
	calls := livekit.File_livekit_room_proto.Services().ByName("RoomService").Methods()
	for i := range calls.Len() {
		idle["RoomService "+string(calls.Get(i).Name())] = "needs a token with that grant, signed by the operator"
	}
	return &dialectTable{
		name: "livekit", usesTokens: true, enter: lkEnter, react: lkReact, routes: lkRoutes(), idle: idle,
		receivedData: func(p *person, text string) bool { lkOpen(p); return lkGot(p, text) },
	}
}

// lkToken returns a token that carries the client's permissions.
func lkToken(p *person) string {
	g := &auth.VideoGrant{RoomJoin: true, Room: string(p.s.room), RoomAdmin: p.moderator}
	g.SetCanPublish(!p.receiveOnly)
	g.SetCanPublishData(true)
	g.SetCanUpdateOwnMetadata(true)
	token, err := auth.NewAccessToken("devkey", "secret").SetIdentity(p.name).SetName(p.name).SetVideoGrant(g).SetValidFor(time.Hour).ToJWT()
	if err != nil {
		p.s.node.t.Fatal(err)
	}
	return token
}

func lkEnter(p *person) {
	p.dial("/rtc", http.Header{"Authorization": {"Bearer " + lkToken(p)}})
	lkReadJoin(p)
}

// lkReadJoin stores the ids of the join response in variables.
func lkReadJoin(p *person) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, frame := range p.received {
		join := lkRead(frame).GetJoin()
		if join == nil {
			continue
		}
		p.vars["sid"] = join.Participant.Sid
		for _, o := range join.OtherParticipants {
			if strings.HasPrefix(o.Name, "Winnie") {
				p.vars["winnie"] = o.Identity
				for _, t := range o.Tracks {
					p.vars[strings.ToLower(t.Source.String())] = t.Sid
				}
			}
		}
	}
}

// lkRead decodes a frame. The server sends protobuf until the client has sent JSON.
func lkRead(frame string) *livekit.SignalResponse {
	m := &livekit.SignalResponse{}
	err := proto.Unmarshal([]byte(frame), m)
	if strings.HasPrefix(frame, "{") {
		err = protojson.Unmarshal([]byte(frame), m)
	}
	if err != nil {
		return nil
	}
	return m
}

// lkReact answers the server's SDP offers.
func lkReact(_ *person, frame string) []string {
	if o := lkRead(frame).GetOffer(); o != nil {
		return []string{`{"answer":{"type":"answer","sdp":"` + answer(quoted(o.Sdp)) + `"}}`}
	}
	return nil
}

// lkFire makes the engine emit an event on the peer connections of a client that is in the room or waiting.
func lkFire(p *person, e bridge.Event) {
	for _, peer := range p.s.node.media.Peers() {
		if peer.Config.Room == p.s.room && p.vars["sid"] != "" && peer.Config.Owner == lkParticipantID(p) {
			peer.Fire(e)
		}
	}
	waitIdle()
}

// lkParticipantID returns the client's participant ID, cached on first use.
func lkParticipantID(p *person) bridge.ParticipantID {
	var id bridge.ParticipantID
	if p.vars["me"] == "" {
		me, _ := p.s.findByName(p.name)
		p.vars["me"] = me.ID.String()
	}
	if err := id.UnmarshalText([]byte(p.vars["me"])); err != nil {
		p.s.node.t.Error(err)
	}
	return id
}

// lkPacket sends a packet over the data channel.
func lkPacket(make func(p *person) *livekit.DataPacket) func(*person) {
	return func(p *person) {
		raw, err := proto.Marshal(make(p))
		if err != nil {
			p.s.node.t.Fatal(err)
		}
		lkFire(p, bridge.PeerMessage{Label: "_reliable", Data: raw})
	}
}

// lkOpen opens the data channel on which the client receives.
func lkOpen(p *person) { lkFire(p, bridge.PeerChannel{Label: "_reliable", Open: true}) }

// lkGot reports whether a client has received a text on its data channel.
func lkGot(p *person, text string) bool {
	for _, peer := range p.s.node.media.Of(lkParticipantID(p)) {
		for _, m := range peer.Messages() {
			if bytes.Contains(m.Data, []byte(text)) {
				return true
			}
		}
	}
	return false
}

// Actions that use the data channel.
var (
	lkReads = &action{name: "reads the chat history", done: func(s *fixture) bool { return lkGot(s.actor, historyText) }}
	lkSends = &action{name: "sends a packet to the others", needs: bridge.SendingData, done: func(s *fixture) bool { return lkGot(s.peer, actorText) }}
)

func lkRoutes() []route {
	say := func(all ...string) func(*person) {
		return func(p *person) {
			for _, text := range all {
				p.send(text)
			}
		}
	}
	track := func(kind, source, more string) string {
		return `{"addTrack":{"cid":"` + source + `","type":"` + kind + `","source":"` + source + `"` + more + `}}`
	}
	offers := `{"offer":{"type":"offer","sdp":"` + offer("sendonly") + `"}}`
	take := func(on string) func(*person) {
		return say(`{"subscription":{"trackSids":["$camera","$microphone"],"subscribe":` + on + `}}`)
	}
	text := func(to ...string) func(*person) {
		return lkPacket(func(p *person) *livekit.DataPacket {
			d := &livekit.DataPacket{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "1", Message: actorText}}}
			for _, name := range to {
				d.DestinationIdentities = append(d.DestinationIdentities, p.vars[name])
			}
			return d
		})
	}
	return []route{
		{request: "add_track", does: []*action{speaks, films}, do: say(track("AUDIO", "MICROPHONE", ""), track("VIDEO", "CAMERA", ""), offers)},
		{request: "add_track  of a screen", does: []*action{shares}, do: say(track("VIDEO", "SCREEN_SHARE", ""), offers)},
		{
			request: "mute", does: []*action{unmutes}, do: say(`{"mute":{"sid":"$mine","muted":false}}`),
			prepare: func(p *person) {
				say(track("AUDIO", "MICROPHONE", `,"muted":true`), offers)(p)
				p.capture("mine", `"trackPublished".*?"sid": *"(TR_\w+)"`)
			},
		},
		{request: "subscription", does: []*action{receives}, prepare: take("false"), do: take("true")},
		{request: "update_metadata", does: []*action{renames}, do: say(`{"updateMetadata":{"name":"` + actorText + `"}}`)},
		{request: "update_metadata  with attributes", does: []*action{describesItself}, do: say(`{"updateMetadata":{"attributes":{"x":"` + actorText + `"}}}`)},
		{request: "update_metadata  with a hand", does: []*action{raisesHand}, do: say(`{"updateMetadata":{"attributes":{"bridge.hand":"1"}}}`)},
		{request: "answer", does: []*action{lkReads}, do: lkOpen},
		{request: "data chat_message", does: []*action{says}, do: text()},
		{request: "data chat_message  with consent", does: []*action{consents}, do: lkPacket(func(*person) *livekit.DataPacket {
			return &livekit.DataPacket{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "2", Message: bridge.ChatConsentYes}}}
		})},
		{request: "data chat_message  to one", does: []*action{whispers}, do: text("winnie")},
		{
			request: "data stream_trailer", does: []*action{says},
			prepare: func(p *person) {
				lkPacket(func(*person) *livekit.DataPacket {
					return &livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
						StreamId: "1", Topic: "lk.chat", ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{}},
					}}}
				})(p)
				lkPacket(func(*person) *livekit.DataPacket {
					return &livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: "1", Content: []byte(actorText)}}}
				})(p)
			},
			do: lkPacket(func(*person) *livekit.DataPacket {
				return &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: "1"}}}
			}),
		},
		{
			request: "data user", does: []*action{lkSends}, peer: true, prepare: func(p *person) { lkOpen(p.s.peer) },
			do: lkPacket(func(*person) *livekit.DataPacket {
				return &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: []byte(actorText)}}}
			}),
		},
	}
}
