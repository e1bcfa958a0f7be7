package livekit_test

import (
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

func TestRoomServiceReachesBreakoutRooms(t *testing.T) {
	inBubble(t, func(w *world) {
		ctx, api := w.T.Context(), w.roomService()
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		joined, _ := last[bridge.Joined](mo)
		peer := ann.peer()
		mo.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{joined.P.ID}}}})
		list, err := api.ListParticipants(ctx, &livekit.ListParticipantsRequest{Room: "r"})
		if err != nil || len(list.GetParticipants()) != 2 || len(list.GetParticipants()[1].GetTracks()) != 1 {
			t.Fatalf("ListParticipants: %v, %v", list, err)
		}
		info := list.GetParticipants()[1]
		mic := info.GetTracks()[0].GetSid()
		_, err = api.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: "r", Identity: "ann", TrackSid: mic, Muted: true})
		if settle(); err != nil || lastReceived(ann, (*livekit.SignalResponse).GetMute).GetSid() != mic {
			t.Errorf("MutePublishedTrack had no effect: %v", err)
		}
		if _, err := w.updateParticipant(&livekit.UpdateParticipantRequest{Identity: "ann", Name: "Ann Lee"}); err != nil || ann.participantNamed("Ann Lee") == nil {
			t.Errorf("UpdateParticipant had no effect: %v", err)
		}
		before := len(peer.Messages())
		for _, to := range [][]string{nil, {"ann"}} {
			if _, err := api.SendData(ctx, &livekit.SendDataRequest{Room: "r", Data: []byte("news"), DestinationIdentities: to}); err != nil {
				t.Error(err)
			}
		}
		if settle(); len(peer.Messages()) != before+2 {
			t.Errorf("%d of 2 SendData packets arrived", len(peer.Messages())-before)
		}
		again := w.connect("ann", "/rtc?protocol=17&reconnect=1&sid="+info.GetSid(), token(t, "ann"))
		if lastReceived(again, (*livekit.SignalResponse).GetReconnect) == nil {
			t.Errorf("the client did not resume while its old connection was open: %s", again.leaveStatus())
		}
	})
}
