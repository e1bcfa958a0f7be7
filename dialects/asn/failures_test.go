package asn_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/dialecttest"
)

// answerTo sends an offer on the publishing peer connection and returns the SDP of the answer.
func (m *testClient) answerTo(offer string) string {
	m.t.Helper()
	op, _ := rose.Lookup(rose.OpSDPOffer, "")
	call := op.Call(rose.EventID, &rose.SDPOfferArgument{SubscriptionID: *m.me.PublishID, SDP: offer})
	if err := m.ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(call)); err != nil {
		m.t.Fatal(err)
	}
	synctest.Wait()
	for len(m.got) > 0 {
		var answer rose.SDPAnswerArgument
		if x := <-m.got; x.Invoke != nil && *x.Invoke.OperationID == rose.OpSDPAnswer && x.Invoke.Argument.Into(&answer) == nil {
			return answer.SDP
		}
	}
	return "no answer"
}

func TestOfferThatCannotBePublishedIsRefused(t *testing.T) {
	const offer = "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=sendonly\r\n"
	inBubble(t, func(w *world) { w.FailCommands(dialecttest.Unreachable[bridge.Publish]) }, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		defer ann.ws.Close()
		for name, sdp := range map[string]string{"unreachable room": offer, "long offer": offer + strings.Repeat("x", rose.MaxSDP)} {
			if answer := ann.answerTo(sdp); answer != "" {
				t.Errorf("%s: got %q, want an empty answer", name, answer)
			}
		}
	})
}

func TestSubscriptionWithoutOfferIsRefused(t *testing.T) {
	inBubble(t, func(w *world) { w.Engine.RefuseOffers = dialecttest.ErrUnreachable() }, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		defer ann.ws.Close()
		z := w.Join(bridge.JoinRequest{Room: "c-1", Name: "z", Grant: bridge.Grant{Role: bridge.Speaker}})
		z.Share(bridge.Camera, bridge.Live, bridge.Live)
		ws := w.dial()
		defer ws.Close()
		subscribe := &rose.SubscribeMediaArgument{
			SessionToken: ann.me.SessionToken, PartyID: z.At.Self.ID.String(), Media: []rose.MediaSetting{{MediaType: rose.MediaAudio}},
		}
		if n := callForError(t, ws, rose.OpSubscribeMedia, subscribe); n != rose.Unavailable {
			t.Errorf("got error %d, want %d", n, rose.Unavailable)
		}
	})
}

// TestManyEmptyElementsAreRefused sends messages that are far larger in memory than on the wire.
func TestManyEmptyElementsAreRefused(t *testing.T) {
	const elements, maxAllocated = 500_000, 32 << 20
	nulls := bytes.Repeat([]byte{0x05, 0x00}, elements)
	ber := append([]byte{0xa1, 0x83, byte(len(nulls) >> 16), byte(len(nulls) >> 8), byte(len(nulls))}, nulls...)
	json := []byte(`{"invoke":{"invokeID":1,"operationName":"asnScheduleMeeting","argument":{"attendees":[{}` + strings.Repeat(",{}", elements) + `]}}}`)
	for name, message := range map[string][]byte{"BER": ber, "JSON": json} {
		inBubble(t, nil, func(t *testing.T, w *world) {
			ws := w.dial()
			defer ws.Close()
			var overSocket, overHTTP []byte
			allocated := dialecttest.Allocated(func() {
				if err := ws.WriteMessage(websocket.BinaryMessage, message); err != nil {
					t.Fatal(err)
				}
				_, overSocket, _ = ws.ReadMessage()
				_, _, overHTTP = w.post("/rest/asnScheduleMeeting", nil, message)
			})
			if key := []byte("limits.elements"); !bytes.Contains(overSocket, key) || !bytes.Contains(overHTTP, key) || allocated > maxAllocated {
				t.Errorf("%s: allocated %d bytes and answered %q and %q", name, allocated, overSocket, overHTTP)
			}
		})
	}
}
