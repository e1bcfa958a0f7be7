package livekit_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/dialects/livekit/internal/api"
	"dragoman/e2e/dialecttest"
)

// addSilent adds the token holders p<from> to p<to-1> to a room. They have no connection, so they cause no work.
func (w *world) addSilent(room bridge.RoomID, from, to int) {
	for i := from; i < to; i++ {
		identity := fmt.Sprint("p", i)
		_, err := w.Env.Host.Join(w.T.Context(), bridge.JoinRequest{
			Room: room, Create: &bridge.Spec{}, ID: api.ParticipantID(room, identity), Dialect: api.Name, Name: identity,
			Attrs: map[string]string{bridge.AttrIdentity: identity, bridge.AppAttrPrefix + "team": "sales"},
		})
		if err != nil {
			w.T.Fatal(err)
		}
	}
}

// serviceCalls returns calls that concern the participant p0, by name.
func (w *world) serviceCalls() map[string]func() error {
	ctx, rooms := w.T.Context(), w.roomService()
	return map[string]func() error{
		"GetParticipant": func() error {
			_, err := rooms.GetParticipant(ctx, &livekit.RoomParticipantIdentity{Room: "r", Identity: "p0"})
			return err
		},
		"UpdateParticipant": func() error {
			_, err := rooms.UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{Room: "r", Identity: "p0", Name: "p0"})
			return err
		},
		"SendData": func() error {
			_, err := rooms.SendData(ctx, &livekit.SendDataRequest{Room: "r", DestinationIdentities: []string{"p0"}})
			return err
		},
		"ListRooms": func() error {
			_, err := rooms.ListRooms(ctx, &livekit.ListRoomsRequest{})
			return err
		},
	}
}

func TestServiceCallsDoNotGrowWithTheRoom(t *testing.T) {
	inBubble(t, func(w *world) {
		measure := func() map[string]uint64 {
			bytes := map[string]uint64{}
			for name, call := range w.serviceCalls() {
				var samples []uint64
				for range 9 {
					samples = append(samples, dialecttest.Allocated(func() {
						if err := call(); err != nil {
							t.Errorf("%s: %v", name, err)
						}
					}))
				}
				bytes[name] = slices.Min(samples)
			}
			return bytes
		}
		w.addSilent("r", 0, 2)
		small := measure()
		w.addSilent("r", 2, 200)
		for name, large := range measure() {
			if large > small[name]+20<<10 { // a copy of the participants has 80 KiB
				t.Errorf("%s allocates %d bytes in a room of 200, and %d in a room of 2", name, large, small[name])
			}
		}
	})
}

// The protobuf form of the list reuses one message, so no field may pass to the next participant.
func TestListAndGetReturnTheSameParticipants(t *testing.T) {
	inBubble(t, func(w *world) {
		ctx, rooms := w.T.Context(), w.roomService()
		ann := w.connect("ann", "/rtc?protocol=17&client_protocol=2&capabilities=CAP_COMPRESSION_DEFLATE_RAW", token(t, "ann"))
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		ann.do(`{"updateMetadata": {"metadata": "m", "attributes": {"a": "b", "hand": "1"}}}`)
		w.join("bot", hiddenGrant)
		w.guest("Caller", func(r *bridge.JoinRequest) {
			r.Dialect, r.Kind, r.Attrs = "sip", bridge.Phone, map[string]string{bridge.AttrIdentity: "sip_100"}
		})
		mo := w.guest("Mo")
		mo.publish(bridge.Camera)
		mo.publish(bridge.Screen)
		w.addSilent("r", 0, 1)
		q := &livekit.ListParticipantsRequest{Room: "r"}
		list, err := rooms.ListParticipants(ctx, q)
		if err != nil || len(list.GetParticipants()) != 5 || len(list.GetParticipants()[2].GetTracks()) != 4 {
			t.Fatalf("ListParticipants: %v, %v", list, err)
		}
		asJSON, err := livekit.NewRoomServiceJSONClient("http://dragoman.test", signer{w}).ListParticipants(ctx, q)
		if err != nil || !proto.Equal(list, asJSON) {
			t.Errorf("as JSON: %v, %v; as protobuf: %v", asJSON, err, list)
		}
		for _, want := range list.GetParticipants() {
			got, err := rooms.GetParticipant(ctx, &livekit.RoomParticipantIdentity{Room: "r", Identity: want.GetIdentity()})
			if err != nil || !proto.Equal(got, want) {
				t.Errorf("GetParticipant: %v, %v; want %v", got, err, want)
			}
		}
	})
}

// BenchmarkRoomService includes the client, which signs a token for each call.
func BenchmarkRoomService(b *testing.B) {
	for _, c := range []struct{ rooms, size int }{{100, 2}, {30, 40}, {1, 200}, {1, 1000}} {
		b.Run(fmt.Sprintf("%dx%d", c.rooms, c.size), func(b *testing.B) {
			w := &world{dialecttest.New(b, dialecttest.Options{})}
			w.Env.Dev, w.Env.Config = true, dialecttest.Section[dialect.Config]()
			w.Open(dialect.New())
			defer w.Close()
			w.addSilent("r", 0, c.size)
			for i := 1; i < c.rooms; i++ {
				w.addSilent(bridge.RoomID(fmt.Sprint("r", i)), 0, c.size)
			}
			calls := w.serviceCalls()
			calls["ListParticipants"] = func() error {
				_, err := w.roomService().ListParticipants(b.Context(), &livekit.ListParticipantsRequest{Room: "r"})
				return err
			}
			for _, name := range []string{"GetParticipant", "UpdateParticipant", "ListParticipants", "ListRooms"} {
				b.Run(name, func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						if err := calls[name](); err != nil {
							b.Fatal(err)
						}
					}
				})
			}
		})
	}
}
