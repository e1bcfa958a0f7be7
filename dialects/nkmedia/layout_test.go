package nkmedia_test

import (
	"reflect"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects/transcript"
)

func TestLayouts(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		composed := bridgetest.NewPictures(w.Rooms.Locals()...)
		grid, speaker := composed.Grid, composed.Speaker
		camera := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Create: &bridge.Spec{}}).Share(bridge.Camera, bridge.Live, bridge.Live)
		var peers []*bridgetest.Peer
		join := func(name, layout string) (*user, object) {
			u, offer := w.login(name), transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv"}.Offer()
			data := u.request("media/session/create", object{
				"type": "mcu", "conf_id": "r", "session_id": name, "layout": layout, "offer": object{"sdp": offer},
			})["data"].(object)
			peers = append(peers, w.PeerOf(data["answer"].(object)["sdp"].(string)))
			return u, data
		}
		expect := func(step string, want ...bridge.PublicationID) {
			t.Helper()
			synctest.Wait()
			for i, peer := range peers {
				if peer.Shown() != want[min(i, len(want)-1)] {
					t.Errorf("%s: session %d has the wrong video", step, i)
				}
			}
		}
		ann, _ := join("ann", "")
		expect("the default", grid)
		if _, data := join("bob", "1up_top_left+5"); data["changed"] != nil {
			t.Errorf("the response is %v", data)
		}
		expect("at the creation", speaker)
		join("cem", "")
		expect("a late joiner", speaker)

		change := func(fields object, want any) {
			t.Helper()
			fields["session_id"], fields["action"] = "ann", "layout"
			if response := ann.request("media/session/conf_action", fields); response["result"] != "ok" || !reflect.DeepEqual(response["data"], want) {
				t.Errorf("the response to %v is %v", fields, response)
			}
		}
		for want, names := range map[bridge.PublicationID][]string{
			camera: {"1x1"},
			grid:   {"1x2", "2x1", "2x2", "8x8", "2x1-zoom", "4x2-zoom", "5-grid-zoom", "group:grid", "group grid-zoom"},
			speaker: {
				"1x1+2x1", "1up_top_left+9", "2up_middle+8", "3up+4", "2x1-presenter-zoom", "presenter-overlap-small-top-right", "overlaps",
				"group:1up_top_left_plus", "group:3up_plus",
			},
		} {
			for _, name := range names {
				change(object{"layout": name}, nil)
				expect(name, want)
			}
		}
		change(object{"data": object{"layout": "3x3"}}, nil)
		change(object{"layout": "spiral"}, object{"layout": "3x3", "changed": false})
		expect("an unknown name", grid)

		ann.expectCode(0, "media/session/set_type", object{"session_id": "ann", "type": "park"})
		expect("parked", bridge.PublicationID{}, grid)
		ann.expectCode(0, "media/session/set_type", object{"session_id": "ann", "type": "mcu", "conf_id": "r", "layout": "overlaps"})
		expect("back in the conference", speaker)

		composed.IsBusy.Store(true)
		change(object{"layout": "2x2"}, object{"layout": "1x1", "changed": false})
		if _, data := join("dora", "2x2"); data["layout"] != "1x1" || data["changed"] != false {
			t.Errorf("on a busy node, the response is %v", data)
		}
		expect("a busy node", camera)
	})
}
