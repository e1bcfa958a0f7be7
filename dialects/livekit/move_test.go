package livekit_test

import (
	"net/http"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// moveWith is callMove, and waits for its effects.
func (w *world) moveWith(granted, identity, to string) error {
	defer settle()
	return w.callMove(granted, identity, to)
}

// callMove calls MoveParticipant for the room r, with a token that names the given destination.
func (w *world) callMove(granted, identity, to string) error {
	return w.callMoveFrom("r", granted, identity, to)
}

func (w *world) callMoveFrom(room, granted, identity, to string) error {
	jwt := token(w.T, "", func(g *auth.VideoGrant) { *g = auth.VideoGrant{RoomAdmin: true, Room: room, DestinationRoom: granted} })
	ctx, err := twirp.WithHTTPRequestHeaders(w.T.Context(), http.Header{"Authorization": {"Bearer " + jwt}})
	if err != nil {
		return err
	}
	api := livekit.NewRoomServiceProtobufClient("http://dragoman.test", dialecttest.HTTPClient(w.Local))
	_, err = api.MoveParticipant(ctx, &livekit.MoveParticipantRequest{Room: room, Identity: identity, DestinationRoom: to})
	return err
}

func inOffice(req *bridge.JoinRequest) { req.Room = "office" }

func TestMoveParticipant(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, olga := w.guest("Mo"), w.guest("Olga", inOffice)
		old, next := mo.publish(bridge.Camera), olga.publish(bridge.Camera)
		ann := w.join("ann", func(g *auth.VideoGrant) { g.RoomAdmin = true })
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		before := ann.participantNamed("ANN")
		if err := w.moveWith("office", "ann", "office"); err != nil {
			t.Fatal(err)
		}
		moved := lastReceived(ann, (*livekit.SignalResponse).GetRoomMoved)
		me, others := moved.GetParticipant(), moved.GetOtherParticipants()
		if moved.GetRoom().GetName() != "office" || me.GetSid() == before.GetSid() || len(me.GetTracks()) != 1 || len(others) != 1 || others[0].GetName() != "Olga" {
			t.Fatalf("room_moved: %v", moved)
		}
		if len(w.Engine.Sending(old)) != 0 || len(w.Engine.Sending(next)) != 1 {
			t.Error("the client must receive the new room's stream and no other")
		}
		if e, ok := last[bridge.Left](mo); !ok || e.Reason != bridge.ByMove {
			t.Errorf("the old room got %+v", e)
		}
		if e, _ := last[bridge.Published](olga); e.Pub.Audio != bridge.Live || e.Pub.Video != bridge.Absent {
			t.Errorf("the new room got %+v", e)
		}
		if e, _ := last[bridge.Joined](olga); e.P.Role != bridge.Speaker {
			t.Errorf("the administrator of the old room has the role %d in the new one", e.P.Role)
		}
		again := w.connect("ann", "/rtc?protocol=17&reconnect=1&sid="+me.GetSid(), moved.GetToken())
		if lastReceived(again, (*livekit.SignalResponse).GetReconnect) == nil {
			t.Errorf("the token does not resume the session in the new room: %s", again.leaveStatus())
		}
	})
}

func TestMoveParticipantOfAnotherDialect(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, mo := w.join("ann"), w.guest("Mo")
		settle()
		done := make(chan error)
		go func() { done <- w.callMove("new", ann.participantNamed("Mo").GetIdentity(), "new") }()
		mo.Events() // the session moves when it reads its events
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if info, err := w.Rooms.Lookup(w.T.Context(), "new"); err != nil || info.Members != 1 {
			t.Errorf("the destination: %+v, %v", info, err)
		}
	})
}

func TestMoveParticipantRefusals(t *testing.T) {
	inBubble(t, func(w *world) {
		w.guest("Olga", inOffice).do(bridge.Lock{On: true})
		ann := w.join("ann")
		w.connect("old", "/rtc?protocol=15", token(t, "old"))
		wantTwirpError(t, "another destination", w.moveWith("hall", "ann", "office"), twirp.Unauthenticated, "permissions")
		wantTwirpError(t, "no destination", w.moveWith("", "ann", ""), twirp.InvalidArgument, "destination_room")
		wantTwirpError(t, "the same room", w.moveWith("r", "ann", "r"), twirp.InvalidArgument, "already")
		wantTwirpError(t, "an unknown identity", w.moveWith("hall", "eve", "hall"), twirp.NotFound, "participant")
		wantTwirpError(t, "an old client", w.moveWith("hall", "old", "hall"), twirp.FailedPrecondition, "protocol 16")
		if err := w.moveWith("office", "ann", "office"); err == nil || lastReceived(ann, (*livekit.SignalResponse).GetRoomMoved) != nil || ann.leaveStatus() != "" {
			t.Errorf("a move to a locked room: %v", err)
		}
	})
}

func TestMoveIntoWaitingRoom(t *testing.T) {
	inBubble(t, func(w *world) {
		olga := w.guest("Olga", inOffice)
		olga.do(bridge.SetWaitingRoom{On: true})
		camera, ann := olga.publish(bridge.Camera), w.join("ann")
		if err := w.moveWith("office", "ann", "office"); err != nil {
			t.Fatal(err)
		}
		if moved := lastReceived(ann, (*livekit.SignalResponse).GetRoomMoved); moved == nil || len(moved.GetOtherParticipants()) > 0 {
			t.Fatalf("room_moved: %v", moved)
		}
		knocked, _ := last[bridge.Knocked](olga)
		olga.do(bridge.Admit{Target: knocked.P.ID, OK: true})
		if ann.participantNamed("Olga") == nil || len(w.Engine.Sending(camera)) != 1 {
			t.Error("the admitted client does not see the room")
		}
	})
}
