//go:build long && !race

package browser

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
)

// Each of 100 calls of rtc-node's disconnect is reported as CLIENT_INITIATED, while the node's threads are busy.
func TestCleanDisconnects(t *testing.T) {
	door, client := liveKitEndpoint(node.Start(t, node.Options{}).Ports().HTTP), inNode(t, "Nora")
	var done atomic.Bool
	defer done.Store(true)
	for range runtime.GOMAXPROCS(0) {
		go func() {
			for !done.Load() {
				continue
			}
		}()
	}
	token := func(name string) string {
		text, err := door.Token("r", name, lkguest.JoinOptions{})
		check(t, err)
		return text
	}
	reasons := map[livekit.DisconnectReason]int{}
	for round := range 10 {
		witness, _, err := websocket.DefaultDialer.DialContext(t.Context(), door.URL+"/rtc?access_token="+token("witness"), nil)
		check(t, err)
		var visits string
		for i := range 10 {
			visits += fmt.Sprintf("window.client.visit(%q, %q),", door.URL, token(fmt.Sprint("visitor", round, i)))
		}
		client.run("Promise.all([" + visits + "])")
		for left := 0; left < 10; {
			var m livekit.SignalResponse
			_, data, err := witness.ReadMessage()
			check(t, err, proto.Unmarshal(data, &m))
			for _, p := range m.GetUpdate().GetParticipants() {
				if p.State == livekit.ParticipantInfo_DISCONNECTED {
					reasons[p.DisconnectReason]++
					left++
				}
			}
		}
		check(t, witness.Close())
	}
	if reasons[livekit.DisconnectReason_CLIENT_INITIATED] != 100 {
		t.Errorf("the reasons are %v", reasons)
	}
}
