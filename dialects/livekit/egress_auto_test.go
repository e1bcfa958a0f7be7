package livekit_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	dialect "dragoman/dialects/livekit"
)

func autoEgress() *livekit.RoomEgress {
	return &livekit.RoomEgress{
		Room:        &livekit.RoomCompositeEgressRequest{FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "{room_name}"}}},
		Participant: &livekit.AutoParticipantEgress{FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "p"}}},
		Tracks:      &livekit.AutoTrackEgress{Filepath: "a.b/t.ogg"},
	}
}

func TestCreateRoomWithEgress(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		ctx, api := t.Context(), w.roomService()
		if _, err := api.CreateRoom(ctx, &livekit.CreateRoomRequest{Name: "r", Egress: autoEgress()}); err != nil {
			t.Fatal(err)
		}
		p := bridge.Participant{ID: bridge.NewParticipantID()}
		pub := bridge.Publication{ID: bridge.NewPublicationID(), Owner: p.ID, Audio: bridge.Live}
		var got []string
		for _, e := range []bridge.Event{bridge.Joined{P: p}, bridge.Published{Pub: pub}} {
			for _, r := range dialect.New().PlanRecordings(rec.plan("r"), persist.RoomChange{Event: e, Room: bridge.Info{ID: "r"}, Participant: p}) {
				sid := strings.TrimPrefix(r.Key, "livekit/")
				got = append(got, strings.Replace(summarize(r), "-"+sid, "-SID", 1))
			}
		}
		if want := []string{"room mp4: r", "room mp4: r", "participant mp4 +participant: p", "tracks native +audio: a.b/t-SID.ogg"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}

		unsupported := autoEgress()
		unsupported.Tracks.Output = &livekit.AutoTrackEgress_Azure{Azure: &livekit.AzureBlobUpload{}}
		_, err := api.CreateRoom(ctx, &livekit.CreateRoomRequest{Name: "s", Egress: unsupported})
		wantTwirpError(t, "Azure", err, twirp.Unimplemented, "egress.tracks.azure")
		rec.refusal = bridge.Errorf(bridge.NotSupported, "FFmpeg is missing")
		_, err = api.CreateRoom(ctx, &livekit.CreateRoomRequest{Name: "s", Egress: autoEgress()})
		wantTwirpError(t, "refused plan", err, twirp.Unimplemented, "FFmpeg")
		settle()
		if _, err := w.Env.Host.Lookup(ctx, "s"); err == nil {
			t.Error("a refused call has left a room")
		}
	})
}

func TestTokenWithEgress(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		if err := w.Env.Host.Create(t.Context(), bridge.Spec{ID: "opening", Realm: bridge.TokenRealm}); err != nil {
			t.Fatal(err)
		}
		for _, room := range []bridge.RoomID{"r", "opening", "new"} {
			text, err := auth.NewAccessToken("devkey", "secret").SetIdentity("bob").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: string(room)}).
				SetRoomConfig(&livekit.RoomConfiguration{Egress: autoEgress()}).ToJWT()
			if err != nil {
				t.Fatal(err)
			}
			w.connect("bob", "/rtc?protocol=17", text)
			if planned := rec.plan(room) != nil; planned != (room != "r") {
				t.Errorf("the room %s has a plan: %t", room, planned)
			}
		}
	})
}

func TestTokenWithInvalidEgress(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		egress := autoEgress()
		egress.Tracks.Output = &livekit.AutoTrackEgress_Azure{Azure: &livekit.AzureBlobUpload{}}
		text, err := auth.NewAccessToken("devkey", "secret").SetIdentity("bob").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "new"}).
			SetRoomConfig(&livekit.RoomConfiguration{Egress: egress}).ToJWT()
		if err != nil {
			t.Fatal(err)
		}
		w.connect("bob", "/rtc?protocol=17", text)
		got := dialect.New().PlanRecordings(rec.plan("new"), persist.RoomChange{Event: bridge.Joined{}})
		if len(got) != 1 || got[0].Dialect != dialect.Name || got[0].Refusal != "egress.tracks.azure is not supported by this server" {
			t.Errorf("the plan starts %+v", got)
		}
	})
}
