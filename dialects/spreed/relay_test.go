package spreed_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

const recorder = `"displayName":"Recording"`

const callSDP = "v=0\r\no=- 1 1 IN IP4 0.0.0.0\r\ns=of-the-client\r\nt=0 0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=rtpmap:111 opus/48000/2\r\na=sendrecv\r\n" +
	"m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:1\r\na=rtpmap:96 VP8/90000\r\na=sendrecv\r\nm=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\na=mid:2\r\n"

const screenSDP = "v=0\r\no=- 2 1 IN IP4 0.0.0.0\r\ns=-\r\nt=0 0\r\nm=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:0\r\na=rtpmap:96 VP8/90000\r\na=sendonly\r\n" +
	"m=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\na=mid:1\r\n"

func (c *tab) call(id string) *tab {
	return c.send("Offer", `"To":%q,"Type":"Offer","Offer":{"type":"offer","sdp":%q}`, id, callSDP)
}

// expectUpload checks that the room publishes the client's media from its call with a member.
func (c *tab) expectUpload(with string) {
	c.w.T.Helper()
	if p, err := c.w.peer(c.self.ID, with); err != nil || !slices.ContainsFunc(p.Receives(), c.w.published) {
		c.w.T.Fatalf("the client's media is not published (%v)", err)
	}
}

// withDirectCall runs a test with two clients that have called each other directly, and a hidden operator.
func withDirectCall(t *testing.T, roomType string, f func(do func(bridge.Command), cleo, dan *tab)) {
	inEachTopology(t, func(c *spreed.Config) { c.Peers, c.Type = "relay", roomType }, func(_ *testing.T, w *world) {
		cleo, dan := w.openTab(nil, nil).join().expect("Welcome"), w.openTab(nil, nil).join().expect("Welcome")
		cleo.call(dan.self.ID)
		dan.expect("of-the-client")
		w.Guests["operator"] = w.Join(bridge.JoinRequest{Room: "team", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		f(w.Guests["operator"].Must, cleo, dan)
	})
}

func TestRelayedConferenceIsRecorded(t *testing.T) {
	withDirectCall(t, "Conference", func(do func(bridge.Command), cleo, dan *tab) {
		do(bridge.Record{On: true})
		<-time.After(6 * time.Second) // a slow client is not idle
		id := cleo.expect(recorder, "including you", "!Bye", "!Offer").senderOf(recorder)
		cleo.call(id).expect("Answer").expectUpload(id)
		dan = dan.reload().join().expect(recorder)
		own := dan.senderOf(recorder)
		dan.object().expect(`"Left","Id":"`+own, "without you")
		do(bridge.Record{})
		cleo.expect("Bye", `"Left","Id":"`+id)
	})
}

func TestRelayedManualCallIsRecorded(t *testing.T) {
	withDirectCall(t, "Room", func(do func(bridge.Command), cleo, dan *tab) {
		do(bridge.Record{On: true})
		cleo.expect("Bye", "call again").call(dan.self.ID)
		dan.expect("Bye", "Offer", "!of-the-client")
		dan.send("Answer", `"To":%q,"Type":"Answer","Answer":{"type":"answer","sdp":%q}`, cleo.self.ID, callSDP)
		cleo.expect("Answer").expectUpload(dan.self.ID)
		dan.expectUpload(cleo.self.ID)
		do(bridge.Record{})
		cleo.expect("!Bye").send("Bye", `"To":%q,"Type":"Bye","Bye":{}`, dan.self.ID).call(dan.self.ID)
		dan.expect("Bye", "of-the-client")
	})
}

func TestLoneClientIsRecorded(t *testing.T) {
	inEachTopology(t, nil, func(_ *testing.T, w *world) {
		cleo := w.openTab(nil, nil).join().expect("Welcome", "!"+recorder)
		w.Guests["operator"] = w.Join(bridge.ServiceRequest("team", "test"))
		w.Guests["operator"].Must(bridge.Record{On: true})
		id := cleo.expect(recorder, "including you").senderOf(recorder)
		cleo.call(id).expect("Answer").expectUpload(id)

		dan := w.openTab(nil, nil).join().expect("Welcome", "!"+recorder)
		cleo.expect("!Bye").call(dan.self.ID)
		dan.expect("Offer").answer(cleo.self.ID).expect()
		cleo.fire(dan.self.ID, dialecttest.Act{Text: "connected"}).expect(`"Left","Id":"` + id).expectUpload(dan.self.ID)
		dan.reload()
		id = cleo.expect(recorder).senderOf(recorder)
		cleo.object().expect(`"Left","Id":"` + id)
	})
}

func TestScreenBetweenClientsIsRecorded(t *testing.T) {
	for _, roomType := range []string{"Conference", "Room"} {
		inEachTopology(t, func(c *spreed.Config) { c.Type = roomType }, func(t *testing.T, w *world) {
			cleo, dan := w.openTab(nil, nil).join().expect("Welcome"), w.openTab(nil, nil).join().expect("Welcome")
			cleo.call(dan.self.ID)
			dan.expect("Offer").answer(cleo.self.ID).expect()
			share := dialecttest.Act{Text: "message", Data: []byte(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)}
			cleo.fire(dan.self.ID, share).expect("!_token")
			operator := w.Join(bridge.ServiceRequest("team", "test"))
			for _, offer := range []int{1000001, 1000002} {
				operator.Must(bridge.Record{On: true})
				id := cleo.expect(recorder, `"_token":"U"`).senderOf(recorder)
				cleo.send("Answer", `"To":%q,"Type":"Answer","Answer":{"type":"answer","sdp":%q,"_token":"U","_id":%d}`, id, screenSDP, offer)
				dan.expect("!" + recorder)
				if !cleo.publishes(bridge.Screen, bridge.Video, bridge.Live) {
					t.Error("the screen is not published")
				}
				operator.Must(bridge.Record{})
				if cleo.expect(`"Left","Id":"`+id).publishes(bridge.Screen, bridge.Video, bridge.Live) {
					t.Error("the screen stays published after the recording")
				}
			}
		})
	}
}

func TestMoveEndsDirectCall(t *testing.T) {
	withDirectCall(t, "Conference", func(do func(bridge.Command), cleo, dan *tab) {
		do(dan.openBreakout())
		cleo.expect("Bye")
		dan.expect("Bye")
	})
}
