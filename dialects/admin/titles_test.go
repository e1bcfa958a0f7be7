package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/roomlist"
)

type oneMeeting struct{ roomlist.Store }

func (oneMeeting) FindRoomOwners(context.Context, []bridge.RoomID) (map[bridge.RoomID]persist.RoomOwner, error) {
	return map[bridge.RoomID]persist.RoomOwner{"meeting": {Title: "Budget"}}, nil
}

// endlessRecorder has only running recordings.
type endlessRecorder struct {
	recording.Service
	all []recording.Recording
}

func (r *endlessRecorder) Start(_ context.Context, req recording.Request) (recording.Recording, error) {
	r.all = append(r.all, recording.Recording{Request: req})
	return r.all[len(r.all)-1], nil
}

func (r *endlessRecorder) List(context.Context, recording.Filter) ([]recording.Recording, int, error) {
	return r.all, len(r.all), nil
}

func TestRecordingHasItsMeetingsTitleAndStartsOnce(t *testing.T) {
	d := start(t, nil).dialect
	d.rooms.sources.Store = oneMeeting{}
	a := recorderAPI{d, &endlessRecorder{}}
	for _, c := range []struct {
		flag string
		want bridge.Code
	}{{"true", 0}, {"true", bridge.Exists}, {"false", 0}} {
		w, body := httptest.NewRecorder(), strings.NewReader(`{"room": "meeting", "unless_running": `+c.flag+`}`)
		err := a.startRecording(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", body))
		if bridge.CodeOf(err) != c.want || err == nil && !strings.Contains(w.Body.String(), `"room_title": "Budget"`) {
			t.Errorf("unless_running=%s: %v, %s", c.flag, err, w.Body)
		}
	}
	r := recording.Recording{Room: "meeting"}
	mask := &nameMask{dialect: d, secret: map[string]bool{"meeting": true}}
	stream := d.describeLiveStream(t.Context(), r)
	if stream.RoomTitle != "Budget" || mask.applyToLiveStream(stream).RoomTitle != "" || mask.applyToRecording(d.describeRecording(t.Context(), r)).RoomTitle != "" {
		t.Errorf("the stream is %+v, or a read-only key sees a hidden room's title", stream)
	}
}
