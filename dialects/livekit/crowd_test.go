package livekit_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/crowdtest"
	dialect "dragoman/dialects/livekit"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

// BenchmarkCrowd measures a room with many clients.
func BenchmarkCrowd(b *testing.B) { crowdtest.Run(b, clients) }

// TestBurst checks that no client is disconnected when many join, share, mute and leave concurrently.
func TestBurst(t *testing.T) { crowdtest.Burst(t, clients) }

// TestPlayers checks that an audience costs a client as little signalling as a few players.
func TestPlayers(t *testing.T) { crowdtest.Players(t, clients) }

// TestGrowth checks that clients in a large room do not each store a full copy of every participant.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, clients) }

// clients starts a node for many clients. They send JSON, so the server responds in JSON.
func clients(b testing.TB) crowdtest.Clients {
	w := dialecttest.New(b, dialecttest.Options{})
	w.Env.Dev, w.Env.Store, w.Env.Config = true, &ticketStore{all: map[bridge.Secret][]byte{}}, dialecttest.Section[dialect.Config]()
	w.Env.Limits = dialects.Limits{Rate: 1e6, Burst: 1e6}
	w.OpenForCrowd(dialect.New())
	grant := &auth.VideoGrant{RoomJoin: true, Room: "r"}
	grant.SetCanUpdateOwnMetadata(true)
	return crowdtest.Clients{
		Join: func(i int) (*websocket.Conn, error) {
			token, err := auth.NewAccessToken("devkey", "secret").SetIdentity(fmt.Sprint(i)).SetName(fmt.Sprint("Guest ", i)).SetVideoGrant(grant).ToJWT()
			if err != nil {
				return nil, err
			}
			ws, _, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/rtc?protocol=17", http.Header{"Authorization": {"Bearer " + token}})
			if err == nil {
				_, _, err = ws.ReadMessage()
			}
			return ws, err
		},
		Joined:  "Guest ",
		Change:  func(n int) string { return fmt.Sprintf(`{"updateMetadata":{"name":"Name %d"}}`, n) },
		Changed: "Name ",
		Reply:   func(frame []byte) []byte { return answerJSONOffer(b, frame) },
		Host:    w.Rooms, Room: "r",
		Ask: `{"pingReq":{"timestamp":"1"}}`, Answer: `"pongResp"`,
	}
}

// answerJSONOffer returns the answer to a frame with an offer, or nil. The server disconnects a client that sends none.
func answerJSONOffer(tb testing.TB, frame []byte) []byte {
	var m struct{ Offer struct{ SDP string } }
	if !bytes.Contains(frame, []byte(`"offer"`)) || json.Unmarshal(frame, &m) != nil {
		return nil
	}
	answer, err := transcript.Wish{Type: "answer"}.Answer(m.Offer.SDP)
	if err != nil {
		tb.Error(err)
	}
	return fmt.Appendf(nil, `{"answer":{"type":"answer","sdp":%q}}`, answer)
}
