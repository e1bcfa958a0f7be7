//go:build long && !race

package browser

import (
	"fmt"
	"strings"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
)

// recordPeers makes a page remember its peer connections, and countReceived sums their incoming audio packets and
// the packets of video that is as wide as the encrypted cameras or cannot be decoded. A placeholder is neither.
const (
	recordPeers = `(() => {
		window.peers = [];
		const set = RTCPeerConnection.prototype.setRemoteDescription;
		RTCPeerConnection.prototype.setRemoteDescription = function (...all) { window.peers.push(this); return set.apply(this, all); };
	})()`
	countReceived = `(async () => {
		let n = 0;
		for (const pc of new Set(window.peers)) {
			for (const s of (await pc.getStats()).values()) {
				const placeholder = s.kind === "video" && s.framesDecoded > 0 && s.framesDecoded >= s.framesReceived - 1 && s.frameWidth !== 352;
				if (s.type === "inbound-rtp" && !placeholder) n += s.packetsReceived;
			}
		}
		return n;
	})()`
)

// TestLiveKitEncryption checks that two browsers on different nodes decode each other's end-to-end encrypted media
// and chat. A Spreed client in their room gets a notice for each, and none of their packets.
func TestLiveKitEncryption(t *testing.T) {
	nodes, root := node.Cluster(t, 2), serve(t)
	sam := openForCrowd(t, &chromium, nodes[0], "Sam", "spreed")
	sam.run(recordPeers)
	sam.join()
	clients := []lkClient{openLKClient(t, root+"/?e2ee", "Lara"), openLKClient(t, root+"/?e2ee", "Leo")}
	for i, c := range clients {
		door := liveKitEndpoint(nodes[i].Ports().HTTP)
		token, err := door.Token("meeting", strings.ToLower(c.name), lkguest.JoinOptions{Name: c.name})
		if err != nil {
			t.Fatal(err)
		}
		c.run(`window.client.encrypt("a shared passphrase")`)
		c.run(fmt.Sprintf("window.client.join(%q, %q, {width: 352, height: 198})", door.URL, token))
	}
	clients[0].sees(clients[1].guest, sam)
	clients[1].sees(clients[0].guest)
	clients[0].run(`window.client.say("a secret")`)
	clients[1].waitReport("reads the encrypted message", func(p report) error {
		if chat := fmt.Sprint(p.Chat); !strings.Contains(chat, "a secret") || !strings.Contains(chat, "Sam cannot play") || len(p.Problems) > 0 {
			return fmt.Errorf("chat is %s", chat)
		}
		return nil
	})
	sam.until("reads the notices", func(s stats) error {
		chat := fmt.Sprint(s.Chat)
		if strings.Count(chat, "end-to-end encryption") != 1 || !strings.Contains(chat, "encrypted messages") || strings.Contains(chat, "a secret") {
			return fmt.Errorf("chat is %s", chat)
		}
		return nil
	})
	if peers, packets := eval[int](sam, "window.peers.length"), eval[int](sam, countReceived); peers == 0 || packets > 0 {
		t.Errorf("the Spreed client has received %d packets in %d negotiations", packets, peers)
	}
}
