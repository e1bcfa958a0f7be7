package guards

import (
	"net/http"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/transcript"
)

// TestWHIP tests each WHIP and WHEP endpoint under every rule. An endpoint has one request, which joins the room.
func TestWHIP(t *testing.T) {
	camera := []*action{speaks, films}
	for name, e := range map[string]struct {
		table dialectTable
		does  []*action
	}{
		"encoder":       {dialectTable{name: "whip", usesTokens: true, enter: withStreamKey(persist.StreamKey{})}, camera},
		"screen":        {dialectTable{name: "whip", usesTokens: true, enter: withStreamKey(persist.StreamKey{Source: bridge.Screen})}, []*action{shares}},
		"player":        {dialectTable{name: "whep", usesTokens: true, enter: withStreamKey(persist.StreamKey{Play: true})}, []*action{receives}},
		"guest encoder": {dialectTable{name: "whip", neverModerates: true, enter: withoutKey}, camera},
		"guest player":  {dialectTable{name: "whep", neverModerates: true, enter: withoutKey}, []*action{receives}},
		"LiveKit token": {dialectTable{name: "livekit", usesTokens: true, enter: withLiveKitToken}, camera},
		"ingress":       {dialectTable{name: "livekit", usesTokens: true, enter: withIngress}, camera},
	} {
		t.Run(name, func(t *testing.T) { testRow(t, &e.table, route{request: "POST", does: e.does, do: func(*person) {}}) })
	}
}

func postOffer(p *person, path, token string) {
	offer := transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv"}.Offer()
	p.requestWithHeader(http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/sdp"}}, "POST "+path, offer)
}

// storeKey returns the secret of the client's key, which it creates on first use. A client that may only receive
// gets a key for playing.
func storeKey(p *person, k persist.StreamKey) string {
	if p.vars["key"] == "" {
		k.ID, k.Room, k.Name, k.Play = bridge.NewUUID(), p.s.room, p.name, k.Play || p.receiveOnly
		p.vars["key"] = k.ID.String()
		k.Hash = persist.HashStreamKey(bridge.Secret(p.vars["key"]))
		if p.receiveOnly {
			k.Dialect = ""
		}
		if err := p.s.node.whip.Keys().Create(p.s.node.t.Context(), k); err != nil {
			p.s.node.t.Fatal(err)
		}
	}
	return p.vars["key"]
}

func withStreamKey(k persist.StreamKey) func(*person) {
	return func(p *person) { postOffer(p, "/"+string(p.s.room), storeKey(p, k)) }
}

func withoutKey(p *person) { postOffer(p, "/"+string(p.s.room)+"?name="+p.name, "") }

func withIngress(p *person) {
	meta, err := proto.Marshal(&livekit.IngressInfo{ParticipantIdentity: p.name, ParticipantName: p.name})
	if err != nil {
		p.s.node.t.Fatal(err)
	}
	postOffer(p, "/w", storeKey(p, persist.StreamKey{Dialect: "livekit", Meta: meta}))
}

func withLiveKitToken(p *person) {
	grant := &auth.VideoGrant{RoomJoin: true, Room: string(p.s.room), CanPublish: new(!p.receiveOnly)}
	token, err := auth.NewAccessToken("devkey", "secret").SetIdentity(p.name).SetName(p.name).SetVideoGrant(grant).ToJWT()
	if err != nil {
		p.s.node.t.Fatal(err)
	}
	postOffer(p, "/whip/v1", token)
}
