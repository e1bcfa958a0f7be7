package meeting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

func TestSilentPeersAreReplaced(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		ann, ben := w.join(), w.join()
		ann.publish(false)
		ben.receives("offer", "sdp")
		up, down := w.Engine.Of(ann.Self.ID)[0], w.Engine.Of(ben.Self.ID)[0]
		up.Fire(bridge.PeerCandidate{Candidate: bridge.Candidate{Text: "candidate:7"}})
		ann.receives("candidate", "candidate:7")
		up.Fire(bridge.PeerPath{Silent: true})
		down.Fire(bridge.PeerPath{Silent: true})
		time.Sleep(time.Second) // virtual time
		ann.receives("failed", up.ID().String())
		var offer struct{ Peer bridge.PeerID }
		if !ben.take("offer", &offer) || offer.Peer == down.ID() {
			t.Error("the downlink was not replaced")
		}

		time.Sleep(10 * time.Second) // virtual time
		up.Fire(bridge.PeerPath{Silent: true})
		for _, want := range []bool{false, true} {
			time.Sleep(3 * time.Second) // virtual time
			if ann.take("failed", nil) != want {
				t.Error("a repeated silence must get between 3 and 6 s")
			}
		}
	})
}

func TestOutageReplacesNoPeer(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		ann := w.join()
		ann.ws.SetPingHandler(func(string) error { return nil })
		ann.publish(false)
		up := w.Engine.Of(ann.Self.ID)[0]
		up.Fire(bridge.PeerPath{Silent: true})
		time.Sleep(10 * time.Second) // virtual time
		must(t, ann.ws.WriteMessage(websocket.PongMessage, nil))
		time.Sleep(time.Second) // virtual time
		up.Fire(bridge.PeerPath{})
		synctest.Wait()
		time.Sleep(10 * time.Second) // virtual time
		if ann.take("failed", nil) {
			t.Error("a peer connection that has recovered was replaced")
		}
	})
}
