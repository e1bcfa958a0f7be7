//go:build long && !race

package browser

import (
	"fmt"
	"os/exec"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
)

// joinSpeaker is a page function that joins with a new Room. With early, the microphone is part of the join request.
const joinSpeaker = `window.joinSpeaker = async (url, token, early) => {
	window.room = new LivekitClient.Room();
	const speak = () => room.localParticipant.setMicrophoneEnabled(true, { echoCancellation: false, noiseSuppression: false, autoGainControl: false });
	await Promise.all([room.connect(url, token), early && speak()]);
	await speak();
}`

// TestLiveKitRejoins lets a speaker start a new session twenty times in each way, while the room still has the previous
// one. A listener must hear each session, and see it end. Both use the newest livekit-client. TEST_BINARY selects the node.
func TestLiveKitRejoins(t *testing.T) {
	t.Parallel()
	started := node.Serve(t, exec.Command(node.Binary(t), append([]string{"serve", "--dev"}, node.FreePortFlags()...)...))
	d, root := liveKitEndpoint(started.Ports.HTTP), serve(t)
	for _, kind := range []string{"reconnect", "second-join"} {
		t.Run(kind, func(t *testing.T) {
			ann, bob := openLKClient(t, root, "Ann"), openLKClient(t, root, "Bob")
			bob.joinRoom(d, kind)
			token, err := d.Token(kind, ann.name, lkguest.JoinOptions{Name: ann.name})
			check(t, err)
			ann.run(joinSpeaker)
			for round := range 20 {
				join := fmt.Sprintf("joinSpeaker(%q, %q, %t)", d.URL, token, round%2 == 1)
				ann.run(join)
				first := bob.hearsSessionOf(ann)
				if kind == "reconnect" { // this scenario sends no leave
					ann.run(`new Promise((resolve) => { room.once("reconnected", resolve); room.simulateScenario("full-reconnect"); })`)
				} else {
					ann.run(join)
				}
				if bob.hearsSessionOf(ann) == first {
					t.Fatalf("round %d: the session is still %s", round, first)
				}
				ann.run("room.disconnect()")
				bob.has("sees Ann leave", func(p report) bool { return len(p.Participants) == 0 })
			}
		})
	}
}

// joinRoom joins with a microphone and a small camera.
func (f lkClient) joinRoom(d lkguest.Door, room string) {
	f.Helper()
	token, err := d.Token(room, f.name, lkguest.JoinOptions{Name: f.name})
	check(f.T, err)
	f.run(fmt.Sprintf("window.client.join(%q, %q, {width: 160, height: 90})", d.URL, token))
}

// hearsSessionOf waits until audio of the speaker's current session is decoded, and returns its sid.
func (f lkClient) hearsSessionOf(speaker lkClient) string {
	f.Helper()
	sid, before := eval[string](speaker.guest, "room.localParticipant.sid"), -1.0
	f.waitForOthers("hears "+sid, 1, func(d decoded) bool {
		if d.SID != sid || d.Muted {
			return false
		}
		if before < 0 || d.Energy < before { // a receiver may have the energy of an earlier track
			before = d.Energy
		}
		return d.Energy > before+1e-4
	})
	return sid
}

// TestOldLiveKitClient is a short meeting of an older livekit-client and the newest one.
func TestOldLiveKitClient(t *testing.T) {
	t.Parallel()
	d := liveKitEndpoint(node.Start(t, node.Options{}).Ports().HTTP)
	both := []lkClient{openLKClient(t, serveClient(t, oldClient), "Old"), openLKClient(t, serve(t), "New")}
	for _, f := range both {
		f.joinRoom(d, "meeting")
	}
	for i, f := range both {
		f.decodesAll(1)
		f.writesTo(both[1-i])
	}
}
