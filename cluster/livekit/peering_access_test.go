package livekit

import (
	"context"
	"testing"

	"dragoman/bridge"
)

func TestRemoteRecordingIsAnnouncedAfterFailure(t *testing.T) {
	local := bridge.NewLocal(bridge.LocalConfig{})
	defer local.Close(context.Background())
	join := func() *bridge.Session {
		req := bridge.ServiceRequest("meeting", dialect)
		req.Create = &bridge.Spec{ID: "meeting"}
		s, err := local.Join(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	p := &peering{roster: &roster{}, server: &server{}}
	p.access.Recording = true
	r := &room{ctx: t.Context(), peerings: map[string]*peering{"there": p}}
	r.mirrorRecording() // fails without a session
	r.session = join()
	r.mirrorRecording()
	if !join().At.Room.Recording {
		t.Error("the room does not announce the recording")
	}
}
