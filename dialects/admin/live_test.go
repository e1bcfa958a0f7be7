package admin

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
)

func TestRecordingEventIgnoresStreamWithoutFile(t *testing.T) {
	stream := func(s *bridge.Stream) bridge.Event { return bridge.RoomChanged{Room: bridge.Info{Stream: s}} }
	only, both, on, off := stream(&bridge.Stream{Only: true}), stream(&bridge.Stream{}), bridge.Recording{On: true}, bridge.Recording{}
	for want, events := range map[string][]bridge.Event{
		"recording=true recording=false":                                {on, off},
		"live=true live=false":                                          {only, on, off, stream(nil)},
		"recording=true live=true live=true recording=false live=false": {on, both, only, off, stream(nil)},
		"live=true live=true recording=true live=false recording=false": {only, on, both, stream(nil), off},
	} {
		var room bridge.Info
		var got []string
		for _, e := range events {
			for _, out := range renderInRoom(&room, e) {
				if out.Kind == "recording" {
					got = append(got, fmt.Sprint("recording=", *out.On))
				} else {
					got = append(got, fmt.Sprint("live=", out.Is.Streaming))
				}
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestLiveWithoutRecorder(t *testing.T) {
	n := start(t, nil)
	var list LiveStreams
	if n.want(200, "GET", "/api/v1/live", "", &list); len(list.Kinds) > 0 || !strings.Contains(list.Reason, "recorder.streaming") {
		t.Errorf("%+v", list)
	}
	n.want(501, "POST", "/api/v1/live", `{"room": "demo", "watch": true}`, nil)
	n.want(501, "GET", "/api/v1/live/"+bridge.NewUUID().String(), "", nil)
	n.want(501, "POST", "/api/v1/rooms/demo/watch-link", `{}`, nil)
}
