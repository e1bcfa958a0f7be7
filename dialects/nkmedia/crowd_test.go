package nkmedia_test

import (
	"bytes"
	"fmt"
	"regexp"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/dialects/crowdtest"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
)

// BenchmarkCrowd measures a large conference in which every client publishes.
func BenchmarkCrowd(b *testing.B) { crowdtest.Run(b, clients) }

// BenchmarkChat measures a chat message to many clients.
func BenchmarkChat(b *testing.B) { crowdtest.Chat(b, clients) }

// TestBurst checks that no client is disconnected when many join, publish, mute and leave concurrently.
func TestBurst(t *testing.T) { crowdtest.Burst(t, clients) }

// TestPlayers checks that an audience costs a client as little signalling as a few players.
func TestPlayers(t *testing.T) { crowdtest.Players(t, clients) }

// TestGrowth checks that connections in a large room do not each store a copy of every participant.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, clients) }

var (
	demanded = regexp.MustCompile(`"tid":(\d+)}\s*$`)
	answers  = []byte(`"result":`)
)

// reply returns the response that a server request requires, or nil for other frames.
func reply(frame []byte) []byte {
	if bytes.Contains(frame, answers) || !bytes.Contains(frame, []byte(`"class":"core"`)) {
		return nil
	}
	tid := demanded.FindSubmatch(frame)
	if tid == nil {
		return nil
	}
	return fmt.Appendf(nil, `{"result":"ok","tid":%s}`, tid[1])
}

// clients starts a node for crowdtest. Like a real client, each client logs in, subscribes to the conference,
// requests its members, and publishes.
func clients(b testing.TB) crowdtest.Clients {
	w := newWorld(b)
	w.Env.Limits = dialects.Limits{Rate: 1e6, Burst: 1e6}
	w.configure(func(c *nkmedia.Config) { c.Limits.Conferences = 1 << 30 })
	w.OpenForCrowd(nkmedia.New())
	d := dialecttest.Dialer(w.Local)
	return crowdtest.Clients{
		Join: func(i int) (*websocket.Conn, error) {
			ws, _, err := d.Dial("ws://nkmedia.test/", nil)
			for _, q := range []string{
				fmt.Sprintf(`"class":"core","subclass":"user","cmd":"login","data":{"user":"user%d","pass":"s"}`, i),
				`"class":"media","subclass":"conf","cmd":"create","data":{"class":"sfu","conf_id":"x"}`,
				`"class":"core","subclass":"event","cmd":"subscribe","data":{"class":"media","subclass":"conf","obj_id":"x"}`,
				`"class":"media","subclass":"conf","cmd":"get_info","data":{"conf_id":"x"}`,
				fmt.Sprintf(`"class":"media","subclass":"session","cmd":"create","data":{"type":"publish","conf_id":"x","wait_reply":true,"offer":{"sdp":%q}}`, wishOffer()),
			} {
				if err == nil {
					err = call(ws, q)
				}
			}
			return ws, err
		},
		InTurn: true,
		Joined: `"type":"started_member"`,
		Change: func(n int) string {
			return fmt.Sprintf(`{"tid":2,"class":"media","subclass":"conf","cmd":"msglog_send","data":{"conf_id":"x","msg":{"type":"text","text":"line %d"}}}`, n)
		},
		Changed: `"msglog_new_msg"`, Reply: reply,
		Host: w.Rooms, Room: "x",
		Ask: `{"tid":2,"class":"core","cmd":"nothing"}`, Answer: `"Unknown command`,
	}
}

// call sends a request, and responds to server requests until the response arrives.
func call(ws *websocket.Conn, q string) error {
	err := ws.WriteMessage(websocket.TextMessage, []byte(`{"tid":1,`+q+`}`))
	for err == nil {
		var frame []byte
		if _, frame, err = ws.ReadMessage(); err != nil {
			break
		}
		if r := reply(frame); r != nil {
			err = ws.WriteMessage(websocket.TextMessage, r)
		} else if bytes.Contains(frame, answers) {
			break // errors are ignored, because the conference usually exists already
		}
	}
	return err
}
