//go:build long && !race

package browser

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/livekit/protocol/webhook"
	lksdk "github.com/livekit/server-sdk-go/v2"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// serverSDK wraps a LiveKit server SDK that manages the room "meeting", in which ann publishes a microphone.
type serverSDK struct {
	create, list, update func() string // each returns a field of the response
	mute                 func(track string) bool
	send, remove, end    func()
	verify               func(r *http.Request) (event string)
}

func goServerSDK(t *testing.T, url string) serverSDK {
	api, ctx := lksdk.NewRoomServiceClient(url, "devkey", "secret"), t.Context()
	done := func(_ any, err error) { check(t, err) }
	return serverSDK{
		create: func() string {
			r, err := api.CreateRoom(ctx, &livekit.CreateRoomRequest{Name: "meeting", Metadata: "about"})
			check(t, err)
			return r.Metadata
		},
		list: func() string {
			r, err := api.ListRooms(ctx, &livekit.ListRoomsRequest{})
			check(t, err)
			p, err := api.ListParticipants(ctx, &livekit.ListParticipantsRequest{Room: r.Rooms[0].Name})
			check(t, err)
			return p.Participants[0].Tracks[0].Sid
		},
		update: func() string {
			p, err := api.UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{Room: "meeting", Identity: "ann", Metadata: "new"})
			check(t, err)
			return p.Metadata
		},
		mute: func(track string) bool {
			r, err := api.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: "meeting", Identity: "ann", TrackSid: track, Muted: true})
			check(t, err)
			return r.Track.Muted
		},
		send: func() { done(api.SendData(ctx, &livekit.SendDataRequest{Room: "meeting", Data: []byte("news")})) },
		remove: func() {
			done(api.RemoveParticipant(ctx, &livekit.RoomParticipantIdentity{Room: "meeting", Identity: "ann"}))
		},
		end: func() { done(api.DeleteRoom(ctx, &livekit.DeleteRoomRequest{Room: "meeting"})) },
		verify: func(r *http.Request) string {
			e, err := webhook.ReceiveWebhookEvent(r, auth.NewSimpleKeyProvider("devkey", "secret"))
			check(t, err)
			return e.Event
		},
	}
}

func nodeServerSDK(t *testing.T, url string) serverSDK {
	g := inNode(t, "Node").guest
	g.run(fmt.Sprintf(`globalThis.api = new window.server.RoomServiceClient(%q, "devkey", "secret")`, url))
	return serverSDK{
		create: func() string {
			return eval[string](g, `(await api.createRoom({name: "meeting", metadata: "about"})).metadata`)
		},
		list: func() string {
			return eval[string](g, `(await api.listParticipants((await api.listRooms())[0].name))[0].tracks[0].sid`)
		},
		update: func() string {
			return eval[string](g, `(await api.updateParticipant("meeting", "ann", {metadata: "new"})).metadata`)
		},
		mute: func(track string) bool {
			return eval[bool](g, fmt.Sprintf(`(await api.mutePublishedTrack("meeting", "ann", %q, true)).muted`, track))
		},
		send:   func() { g.run(`api.sendData("meeting", Buffer.from("news"), 0, {})`) },
		remove: func() { g.run(`api.removeParticipant("meeting", "ann")`) },
		end:    func() { g.run(`api.deleteRoom("meeting")`) },
		verify: func(r *http.Request) string {
			body, _ := io.ReadAll(r.Body)
			return eval[string](g, fmt.Sprintf(`(await new window.server.WebhookReceiver("devkey", "secret").receive(%q, %q)).event`, body, r.Header.Get("Authorization")))
		},
	}
}

// TestLiveKitServerSDKs checks that the Go and Node server SDKs can manage a room and verify its webhooks.
func TestLiveKitServerSDKs(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, string) serverSDK{"Go": goServerSDK, "Node": nodeServerSDK} {
		t.Run(name, func(t *testing.T) {
			hooks := make(chan *http.Request, 100)
			app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				hooks <- &http.Request{Header: r.Header, Body: io.NopCloser(bytes.NewReader(body))}
			}))
			t.Cleanup(app.Close)
			n := node.Start(t, node.Options{Config: func(c *config.Config) {
				c.Dialects = []config.Dialect{{
					Name: "livekit", Enabled: true, Listen: "127.0.0.1:0", Settings: map[string]any{"webhooks": []any{map[string]any{"url": app.URL}}},
				}}
			}})
			sdk := start(t, "http://"+n.Ports().Dialects["livekit"])
			expect := func(events ...string) {
				t.Helper()
				for _, want := range events {
					select {
					case r := <-hooks:
						if got := sdk.verify(r); got != want || r.Header.Get("Content-Type") != "application/webhook+json" {
							t.Fatalf("webhook %s as %s, want %s", got, r.Header.Get("Content-Type"), want)
						}
					case <-timeoutContext(t).Done():
						t.Fatalf("no webhook %s", want)
					}
				}
			}
			if got := sdk.create(); got != "about" {
				t.Errorf("the room has metadata %q", got)
			}
			ann := dial(t, liveKitEndpoint(n.Ports().HTTP), "ann", lkguest.JoinOptions{}, lkguest.Microphone)
			expect("room_started", "participant_joined", "track_published")
			if muted, metadata := sdk.mute(sdk.list()), sdk.update(); !muted || metadata != "new" {
				t.Errorf("the responses have muted %t, metadata %q", muted, metadata)
			}
			sdk.send()
			check(t, ann.WaitTold(timeoutContext(t), lkguest.Told{What: lkguest.Muted}), ann.WaitTold(timeoutContext(t), lkguest.Told{What: lkguest.Sent, Text: "/news"}),
				ann.Wait(timeoutContext(t), "metadata", func() bool { return ann.Room.LocalParticipant.Metadata() == "new" }))
			sdk.remove()
			check(t, ann.WaitTold(timeoutContext(t), lkguest.Told{What: lkguest.Gone, Text: "PARTICIPANT_REMOVED"}))
			sdk.end()
			expect("track_unpublished", "participant_left", "room_finished")
		})
	}
}
