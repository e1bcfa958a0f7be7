package asn_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
)

// testClient is a joined party whose WebSocket is read in the background.
type testClient struct {
	t   testing.TB
	ws  *websocket.Conn
	me  rose.JoinConferenceResult
	got chan *rose.Message
	n   int64
}

// connect returns a client that has not joined yet.
func (w *world) connect() *testClient {
	w.T.Helper()
	m := &testClient{t: w.T, ws: w.dial(), got: make(chan *rose.Message, 1000)}
	go func() {
		defer close(m.got)
		for {
			_, data, err := m.ws.ReadMessage()
			if err != nil {
				return
			}
			if x, err := rose.JSON.Decode(data); err == nil {
				m.got <- x
			}
		}
	}()
	return m
}

func (w *world) joinClient(name string, token *bridge.Secret) *testClient {
	w.T.Helper()
	m := w.connect()
	a := joinArgument(name)
	a.Token = token
	m.call(rose.OpJoinConference, a, &m.me)
	return m
}

// call invokes an operation that must succeed.
func (m *testClient) call(op int64, argument, into rose.Value) {
	m.t.Helper()
	if n := m.try(op, argument, into); n != 0 {
		m.t.Fatalf("operation %d: error %d", op, n)
	}
}

// try invokes an operation and returns the error number, or 0 on success.
func (m *testClient) try(op int64, argument, into rose.Value) rose.ConferenceError {
	m.t.Helper()
	o, _ := rose.Lookup(op, "")
	m.n++
	return m.send(o.Call(m.n, argument), into)
}

// send sends an invoke and waits for its response. It discards other messages.
func (m *testClient) send(call *rose.Message, into rose.Value) rose.ConferenceError {
	m.t.Helper()
	if err := m.ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(call)); err != nil {
		m.t.Fatal(err)
	}
	for x := range m.got {
		switch {
		case x.Result != nil && x.Result.InvokeID == call.Invoke.InvokeID:
			if err := x.Result.Result.Result.Into(into); err != nil {
				m.t.Fatal(err)
			}
			return 0
		case x.Error != nil:
			return rose.ConferenceError(x.Error.ErrorValue)
		case x.Reject != nil:
			m.t.Fatalf("%s", rose.JSON.Encode(x))
		}
	}
	m.t.Fatal("the connection is closed")
	return 0
}

// countEvents consumes the received messages and counts the events of one operation.
func (m *testClient) countEvents(op int64) (n int) {
	synctest.Wait()
	for {
		select {
		case x, ok := <-m.got:
			if !ok {
				return n
			}
			if x.Invoke != nil && *x.Invoke.OperationID == op {
				n++
			}
		default:
			return n
		}
	}
}

func (m *testClient) keepAlive() {
	m.call(rose.OpConferenceKeepAlive, &rose.ConferenceKeepAliveArgument{SessionToken: m.me.SessionToken}, new(rose.ConferenceKeepAliveResult))
}

// TestImageLivesAsLongAsParty checks that a party's image is renewed for days, and deleted when the party leaves.
func TestImageLivesAsLongAsParty(t *testing.T) {
	inBubble(t, func(w *world) { w.configure(func(c *asn.Config) { c.KeepAlive = 20 * time.Hour }) }, func(t *testing.T, w *world) {
		token := w.token("alice")
		m := w.joinClient("Ann", &token)
		picture := &rose.ConferenceImage{ContentType: "image/gif", ImageData: []byte("GIF89a picture")}
		var told rose.ConfigurePublishingResult
		m.call(rose.OpConfigurePublishing, &rose.ConfigurePublishingArgument{SessionToken: m.me.SessionToken, Image: picture}, &told)
		var image rose.GetImageResult
		get := &rose.GetImageArgument{SessionToken: m.me.SessionToken, ImageID: *told.Party.ImageID}
		for range 5 {
			<-time.NewTimer(15 * time.Hour).C
			m.call(rose.OpGetImage, get, &image)
			if image.ImageResult != rose.ImageAttached {
				t.Fatalf("%+v", image)
			}
		}
		m.call(rose.OpLeaveConference, &rose.LeaveConferenceArgument{SessionToken: m.me.SessionToken}, new(rose.LeaveConferenceResult))
		if _, err := w.db.Tickets().Get(t.Context(), bridge.Secret("asn-image/"+*told.Party.ImageID+"/0")); bridge.CodeOf(err) != bridge.NotFound {
			t.Errorf("image after the party left: got %v, want NotFound", err)
		}
		m.ws.Close()
	})
}

// TestNegotiate checks that a renegotiation request of the engine results in exactly one offer.
func TestNegotiate(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		token := w.token("alice")
		a := w.joinClient("Ann", &token)
		g, err := w.TryJoin(bridge.JoinRequest{Room: "c-1", Name: "z", Grant: bridge.Grant{Role: bridge.Speaker}})
		if err != nil {
			t.Fatal(err)
		}
		camera := g.Share(bridge.Camera, bridge.Live, bridge.Live)
		var sub rose.SubscribeMediaResult
		a.call(rose.OpSubscribeMedia, &rose.SubscribeMediaArgument{
			SessionToken: a.me.SessionToken, PartyID: g.At.Self.ID.String(), Media: []rose.MediaSetting{{MediaType: rose.MediaAudio}},
		}, &sub)
		peers := w.Engine.Sending(camera)
		if len(peers) != 1 || a.countEvents(rose.OpSDPOffer) != 1 {
			t.Fatalf("got %d peer connections, want 1 with one offer", len(peers))
		}
		peers[0].Fire(bridge.PeerNegotiate{})
		if n := a.countEvents(rose.OpSDPOffer); n != 0 {
			t.Errorf("got %d offers while an offer is pending, want 0", n)
		}
		o, _ := rose.Lookup(rose.OpSDPAnswer, "")
		answer := &rose.SDPAnswerArgument{SubscriptionID: sub.SubscriptionID, SDP: "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=recvonly\r\n"}
		if err := a.ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(o.Call(rose.EventID, answer))); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		peers[0].Fire(bridge.PeerNegotiate{})
		if n := a.countEvents(rose.OpSDPOffer); n != 1 {
			t.Errorf("got %d offers, want 1", n)
		}
		if n := a.countEvents(rose.OpPartyTalking); n != 0 {
			t.Errorf("got %d asnPartyTalking events, want 0", n)
		}
		a.ws.Close()
	})
}

// TestShutdownRemovesParties checks that a node that shuts down removes its parties immediately, including those
// whose client is disconnected.
func TestShutdownRemovesParties(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		token := w.token("alice")
		a, b := w.joinClient("Ann", &token), w.joinClient("Bob", nil)
		a.ws.Close()
		b.keepAlive()
		if n := b.countEvents(rose.OpPartyRemoved); n != 0 {
			t.Errorf("got %d asnPartyRemoved events, want 0", n)
		}
		if err := w.Rooms.Close(t.Context()); err != nil {
			t.Error(err)
		}
		b.ws.Close()
		synctest.Wait()
	})
}
