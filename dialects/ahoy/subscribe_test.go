package ahoy_test

import (
	"testing"

	"dragoman/bridge"
)

// TestOverlookedOffer tests a client that repeats a request before the first offer arrives, answers that offer and
// ignores the next. The answered peer connection stays open, and an extra MEDIA_indication makes the client
// request again.
func TestOverlookedOffer(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		joined := a.expect("CONFERENCE_JOIN_indication", nil)
		id := joined["member"].(object)["memberID"].(string)
		pub := g.Share(bridge.Camera, bridge.Live, bridge.Absent)
		a.expect("MEDIA_indication", object{"audio": on(), "video": off()})
		wish := func(video bool) object {
			return object{"members": []any{object{"memberID": id, "audio": true, "video": video}}}
		}
		a.request("MEDIA_request", wish(false))
		first := a.expect("SDP_request", nil)
		g.Must(bridge.Publish{Publication: bridge.Publication{
			ID: pub, Source: bridge.Camera, Audio: bridge.Live, Video: bridge.Live,
		}})
		a.expect("MEDIA_indication", object{"audio": on(), "video": on()})
		a.request("MEDIA_request", wish(true))
		a.answer("SDP_response", first)
		old := w.last[a.id][false]
		a.expect("SDP_request", nil) // the client ignores this offer
		wait(11 * second)
		if old.Closed() || old.Remote() == "" {
			t.Error("the answered peer connection was closed")
		}
		a.expect("MEDIA_indication", object{"audio": on(), "video": on()})
		if now := a.subscribe(id, true, true); now == old || !old.Closed() || now.Closed() {
			t.Error("the new request did not replace the peer connection")
		}
		a.request("MEDIA_request", wish(true)) // no extra indication if no track is missing
		a.expect("SDP_request", nil)
		wait(11 * second)
		a.expectNothing()
	})
}
