//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/bridge/sdpscan"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// TestMCU checks that two NkMEDIA mcu sessions get each other's audio and the room picture, each on its one peer
// connection. The first client sends the offer, and the second one gets it.
func TestMCU(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	type description struct{ SDP string }
	type result struct{ Offer, Answer description }
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	require := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		node.FakeStreams(c)
		c.Load.Cores = -1 // the other tests of this process would count as load
	}})
	streams := map[*synth.Peer]string{}
	for _, user := range []string{"ann", "bob"} {
		ws, response, err := websocket.DefaultDialer.DialContext(ctx, "ws://"+n.Ports().HTTP+"/nkmedia/", nil)
		require(err)
		require(response.Body.Close())
		context.AfterFunc(ctx, func() { _ = ws.Close() })
		call := func(class, subclass, cmd string, data object) result {
			require(ws.WriteJSON(object{"class": class, "subclass": subclass, "cmd": cmd, "tid": 1, "data": data}))
			var m struct {
				Result string
				Data   result
			}
			for m.Result == "" {
				require(ws.ReadJSON(&m))
			}
			if m.Result != "ok" {
				t.Fatalf("%s failed", cmd)
			}
			return m.Data
		}
		call("core", "user", "login", object{"user": user, "pass": "s"})
		devices := synth.NewClient(synth.Config{Sparse: true, FewCodecs: true})
		defer devices.Close()
		peer, err := devices.Peer()
		require(err)
		defer peer.Close()
		require(peer.Publish(true, true))
		create := object{"type": "mcu", "conf_id": "hall", "session_id": user, "subscribe": false}
		var remote string
		if user == "ann" {
			offer, err := peer.Offer(ctx)
			create["offer"] = object{"sdp": offer}
			remote = call("media", "session", "create", create).Answer.SDP
			require(err, peer.Accept(ctx, remote))
		} else {
			remote = call("media", "session", "create", create).Offer.SDP
			answer, err := peer.Answer(ctx, remote)
			require(err)
			call("media", "session", "set_answer", object{"session_id": user, "answer": object{"sdp": answer}})
		}
		streams[peer], _, _ = strings.Cut(sdpscan.Lines(remote).Value("msid"), " ")
	}
	for peer, stream := range streams {
		require(peer.WaitPackets(ctx, stream, "video", 3), peer.WaitPackets(ctx, stream, "audio", 3))
		for peer.Stats()[stream+"/video"].Foreign == 0 { // the frames of the cameras are synthetic
			require(peer.WaitPackets(ctx, stream, "video", 1))
		}
	}
}
