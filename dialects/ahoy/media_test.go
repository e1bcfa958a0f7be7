package ahoy_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// TestBitrate checks that the video limit is the lower of the member's and the conference's limits. The member's
// limit defaults to 500 kbit/s (PROTOCOL.md 4.4).
func TestBitrate(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		for _, c := range []struct {
			conference, member any
			want               int
		}{
			{nil, nil, 500_000},
			{nil, 250, 250_000},
			{nil, 1000, 1_000_000},
			{nil, "300", 300_000},
			{nil, 0, 500_000},
			{nil, -5, 500_000},
			{300, nil, 300_000},
			{300, 250, 250_000},
			{300, 1000, 300_000},
			{2000, 1000, 1_000_000},
			{nil, 1e300, 1_000_000_000_000},
		} {
			u := w.dial()
			room := u.request("CONFERENCE_CREATE_request", object{"maxVideoBitrate": c.conference})["conferenceID"]
			u.request("CONFERENCE_JOIN_request", object{"conferenceID": room})
			u.request("MEDIA_SHARE_request", object{"audio": true, "video": true, "maxVideoBitrate": c.member})
			p := w.PeerOf(u.expect("MEDIA_RECEIVE_request", nil)["sdp"].(string))
			if p.Config.MaxBitrate != c.want {
				t.Errorf("conference %v, member %v: %d bit/s, want %d", c.conference, c.member, p.Config.MaxBitrate, c.want)
			}
			u.close()
		}
	})
}

// TestPublishingPeer checks the options and the lifetime of a publisher's peer connections (PROTOCOL.md 7.4).
func TestPublishingPeer(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		p := a.share(true, true)
		o := p.Config.PeerOptions
		if len(o.Codecs) != 0 || !o.DetectMute || o.Trickle || o.Simulcast || o.Timeout < 15*time.Second || o.Timeout > 30*time.Second {
			t.Errorf("wrong options of the publishing peer: %+v", o)
		}
		q := a.share(false, true)
		if q.Config.DetectMute {
			t.Error("mute detection is enabled without audio")
		}
		if p.Receives()[0] != q.Receives()[0] {
			t.Error("a replacement has a new publication ID")
		}
		if !p.Closed() || q.Closed() {
			t.Error("want the old peer connection closed and the new one open")
		}
		a.status("MEDIA_SHARE_request", object{"audio": 0, "video": 0})
		if !q.Closed() {
			t.Error("the connection is open after the stream was stopped")
		}
		r := a.share(true, false)
		if r.Receives()[0] == q.Receives()[0] {
			t.Error("a share after a stop reuses the publication ID")
		}
		a.close()
		if !r.Closed() {
			t.Error("the peer connection is still open after the member left")
		}
	})
}

// TestSubscribingPeer checks that a subscriber gets placeholder video for a camera that is switched off.
func TestSubscribingPeer(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		a.share(true, true)
		b := w.joinClient("r", "B")
		if o := b.subscribe(a.id, true, true).Config.PeerOptions; !o.Placeholder || o.MaxBitrate != 0 || o.Simulcast {
			t.Errorf("wrong options of the subscribing peer: %+v", o)
		}
	})
}

// TestUnescapedAnswers checks that a percent-escaped answer is unescaped for the engine, that plus signs are kept,
// and that a plain answer is unchanged (PROTOCOL.md 7.1).
func TestUnescapedAnswers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		const plain = "v=0\r\no=- 1 2 IN IP4 127.0.0.1\r\ns=100%25\r\nt=0 0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=ice-pwd:q+/w%2B\r\na=sendonly\r\n"
		for name, c := range map[string]struct{ sent, want string }{
			"plain":      {plain, plain},
			"escaped":    {strings.NewReplacer("%", "%25", "=", "%3D", "\r", "%0D", "\n", "%0A", " ", "%20", ":", "%3A").Replace(plain), plain},
			"lower case": {strings.NewReplacer("%", "%25", "=", "%3d", "\r", "%0d", "\n", "%0a", " ", "%20", ":", "%3a").Replace(plain), plain},
		} {
			a.request("MEDIA_SHARE_request", object{"audio": true})
			q := a.expect("MEDIA_RECEIVE_request", nil)
			a.send(object{"messageType": "MEDIA_RECEIVE_response", "transactionID": q["transactionID"], "sdp": c.sent})
			synctest.Wait()
			if got := w.PeerOf(q["sdp"].(string)).Remote(); string(got) != c.want {
				t.Errorf("%s: the engine got %q, want %q", name, got, c.want)
			}
		}
	})
}

// TestNoMedia checks a node that cannot create peer connections: a share request gets 500, and a media request
// gets 200 but no offer (PROTOCOL.md 3, 7.6).
func TestNoMedia(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		a.share(true, true)
		b.expect("MEDIA_indication", nil)
		w.Engine.Refuse = bridge.Errorf(bridge.Unavailable, "no port is left")
		checkSubset(t, b.request("MEDIA_SHARE_request", object{"audio": true}), object{"status": 500, "reason": "internal server error"})
		if s := b.status("MEDIA_request", object{"members": []any{object{"memberID": a.id, "audio": true}}}); s != 200 {
			t.Errorf("media: %d", s)
		}
		b.expectNote("could not be received: no port is left")
		b.expectNothing()
		checkSubset(t, a.request("MEDIA_SHARE_request", object{"audio": true}), object{"status": 500})
		b.expectNothing() // A's existing stream continues
		a.status("MEDIA_SHARE_request", object{})
		b.expect("MEDIA_indication", object{"audio": off(), "video": off()})
		w.Engine.Refuse = nil
		a.share(true, true)
		b.expect("MEDIA_indication", object{"audio": on(), "video": on()})
		b.subscribe(a.id, true, true)
	})
}

// TestSharePermissions checks that a share request without the permission gets 403.
func TestSharePermissions(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo"})
		a := w.joinClient("r", "A")
		s := w.joinClient("r", "A (screen)")
		a.expect("CONFERENCE_JOIN_indication", nil)
		g.Must(bridge.Permit{Target: participant(t, g, "A"), Remove: bridge.PublishVideo})
		g.Must(bridge.Permit{Target: participant(t, g, "A (screen)"), Remove: bridge.PublishScreen})
		synctest.Wait()
		for _, c := range []struct {
			u            *testClient
			audio, video bool
			want         int
		}{{a, true, true, 403}, {a, false, true, 403}, {a, true, false, 200}, {s, false, true, 403}, {s, true, true, 200}, {a, false, false, 200}} {
			if got := c.u.status("MEDIA_SHARE_request", object{"audio": c.audio, "video": c.video}); got != c.want {
				t.Errorf("audio %v, video %v: %d, want %d", c.audio, c.video, got, c.want)
			}
			if c.want == 200 && c.audio {
				c.u.expect("MEDIA_RECEIVE_request", nil)
			}
		}
	})
}

// TestReceivingPeerFails checks that a failed subscription is closed without a retry, and that the client can
// request it again.
func TestReceivingPeerFails(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		a.share(true, true)
		b.expect("MEDIA_indication", nil)
		p := b.subscribe(a.id, true, true)
		p.Fire(bridge.PeerChanged{State: bridge.PeerDisconnected})
		p.Fire(bridge.PeerTrack{Live: true})
		p.Fire(bridge.PeerNegotiate{})
		b.expectNothing()
		if p.Closed() {
			t.Error("a temporarily disconnected peer connection was closed")
		}
		p.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
		b.expectNothing()
		if !p.Closed() {
			t.Error("a failed peer connection is still open")
		}
		q := b.subscribe(a.id, true, true)
		if p == q || q.Closed() {
			t.Error("no new peer connection was created")
		}
		q2 := b.subscribe(a.id, true, false)
		if !q.Closed() || q2.Closed() {
			t.Error("a replacement leaves the old connection open")
		}
		b.request("CONFERENCE_LEAVE_request", nil)
		if !q2.Closed() {
			t.Error("a peer connection is still open after the member left")
		}
	})
}

// TestPublishingPeerClosed checks that the stream ends when the engine closes its peer connection.
func TestPublishingPeerClosed(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		p := a.share(true, true)
		b.expect("MEDIA_indication", object{"audio": on()})
		p.Fire(bridge.PeerTrack{Track: bridge.Video}) // a track that stops receiving packets does not end the stream
		b.expectNothing()
		p.Fire(bridge.PeerChanged{State: bridge.PeerClosed})
		b.expect("MEDIA_indication", object{"audio": off(), "video": off()})
		a.expectNothing()
	})
}

// TestReplacedWhileMuted checks that the mute and talking states detected on a peer connection are reset when it
// is replaced.
func TestReplacedWhileMuted(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		a.share(true, true)
		b.expect("MEDIA_indication", nil)
		does := func(what, event string) {
			t.Helper()
			if err := w.publish(a.id, what); err != nil {
				t.Fatal(err)
			}
			b.expect("MEDIA_event", object{"event": event})
			a.expect("MEDIA_event", object{"event": event})
		}
		does("mute", "audio_muted")
		a.share(true, true)
		b.expect("MEDIA_event", object{"event": "audio_unmuted"})
		a.expect("MEDIA_event", object{"event": "audio_unmuted"})
		does("talk", "start_speaking")
		a.share(true, true)
		b.expect("MEDIA_event", object{"event": "stop_speaking"})
		a.expect("MEDIA_event", object{"event": "stop_speaking"})
		b.expectNothing()
		a.expectNothing()
		does("mute", "audio_muted")
		does("unmute", "audio_unmuted")
	})
}

// TestInvalidAnswers checks that an answer that the engine rejects, or that is not SDP, does not affect the
// existing stream.
func TestInvalidAnswers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		p := a.share(true, true)
		b.expect("MEDIA_indication", object{"audio": on()})
		for _, sdp := range []any{
			"v=0\r\nm=audio 9 RTP 0\r\na=sendonly\r\n", // one m-line is missing
			"v=0\r\nnonsense", "nonsense", "", nil, 5, object{},
		} {
			a.request("MEDIA_SHARE_request", object{"audio": true, "video": true})
			q := a.expect("MEDIA_RECEIVE_request", nil)
			a.send(object{"messageType": "MEDIA_RECEIVE_response", "transactionID": q["transactionID"], "sdp": sdp})
			a.expectNothing()
			b.expectNothing()
			if !w.PeerOf(q["sdp"].(string)).Closed() || p.Closed() {
				t.Errorf("%v: want the new peer connection closed and the existing one open", sdp)
			}
		}
	})
}

// TestRoomRefusesStream removes a permission between the share request and the first packets.
func TestRoomRefusesStream(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo"})
		a := w.joinClient("r", "A")
		a.request("MEDIA_SHARE_request", object{"video": true})
		p := a.answerShareOffer()
		g.Must(bridge.Permit{Target: participant(t, g, "A"), Remove: bridge.PublishVideo})
		if err := w.publish(a.id, "camera"); err != nil {
			t.Fatal(err)
		}
		a.expectNothing()
		if !p.Closed() {
			t.Error("the peer connection is still open")
		}
		for _, e := range g.Events() {
			if _, ok := e.(bridge.Published); ok {
				t.Error("the stream was published")
			}
		}
	})
}

// TestRetryWithoutMedia checks that the stream ends if its peer connection fails and no new one can be created for
// the retry.
func TestRetryWithoutMedia(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		p := a.share(true, true)
		b.expect("MEDIA_indication", object{"audio": on()})
		w.Engine.Refuse = bridge.Errorf(bridge.Unavailable, "no port is left")
		p.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
		a.expectNote("could not be shared: no port is left")
		b.expect("MEDIA_indication", object{"audio": off(), "video": off()})
		a.expectNothing()
	})
}

// TestHiddenStream checks that the streams of a hidden participant are not announced.
func TestHiddenStream(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		s := w.Join(bridge.JoinRequest{Room: "r", Name: "player", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		pub := s.Share(bridge.Camera, bridge.Live, bridge.Live)
		s.Must(bridge.SetTrack{ID: pub, Track: bridge.Audio, Muted: true})
		s.Must(bridge.Record{On: true})
		expectNotice(t, a.expect, "is being recorded")
		s.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "to all"})
		if got := displayedText(t, a.expect("CHAT_MESSAGE_indication", object{"from": object{"name": "player"}})); got != "to all" {
			t.Errorf("got chat text %q", got)
		}
		s.Must(bridge.Unpublish{ID: pub})
		a.expectNothing()
		r := w.dial().request("CONFERENCE_JOIN_request", object{"conferenceID": "r"})
		if len(r["members"].([]any)) != 1 {
			t.Errorf("got members %v, want exactly one", r["members"])
		}
	})
}

// TestConnectTime checks that a client may take 25 s to connect (PROTOCOL.md 7.5).
func TestConnectTime(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		a.request("MEDIA_SHARE_request", object{"audio": true})
		p := a.answerShareOffer()
		wait(25 * second)
		if p.Closed() {
			t.Error("the peer connection was closed before the connect timeout")
		}
		if err := w.publish(a.id, "camera"); err != nil {
			t.Fatal(err)
		}
		b.expect("MEDIA_indication", object{"audio": on()})
	})
}
