package livekit_test

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/dialects"
	dialect "dragoman/dialects/livekit"
)

type oneRoom struct{ bridge.Host }

func (oneRoom) Rooms() []bridge.RoomID { return []bridge.RoomID{"r"} }

// startWebhooks starts the notifier, which blocks until the test reads an event. expect reads all pending events.
func (w *world) startWebhooks() (expect func(want ...string), stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	bodies, ids := make(chan []byte), map[string]bool{}
	go dialect.New().Notify(ctx, oneRoom{w.Rooms}, func(_, _ string, body []byte) {
		select {
		case bodies <- body:
		case <-ctx.Done():
		}
	})
	return func(want ...string) {
		w.T.Helper()
		var got []string
		for {
			settle()
			select {
			case body := <-bodies:
				e := &livekit.WebhookEvent{}
				if err := protojson.Unmarshal(body, e); err != nil || ids[e.Id] || e.Room.Name != "r" {
					w.T.Errorf("malformed or repeated: %s, %v", body, err)
				}
				ids[e.Id] = true
				line := e.Event + " " + e.Participant.GetName()
				if e.Track != nil {
					line += " " + e.Track.Source.String()
				}
				if why := e.Participant.GetDisconnectReason(); why != 0 {
					line += " " + why.String()
				}
				got = append(got, strings.TrimSpace(line))
			default:
				if !slices.Equal(got, want) {
					w.T.Errorf("webhooks %q, want %q", got, want)
				}
				return
			}
		}
	}, stop
}

// TestWebhooks checks the events during a room's lifetime, with participants of two dialects.
func TestWebhooks(t *testing.T) {
	inBubble(t, func(w *world) {
		expect, stop := w.startWebhooks()
		defer stop()
		mo := w.guest("Mo")
		camera := mo.publish(bridge.Camera)
		expect("room_started", "participant_joined Mo", "track_published Mo MICROPHONE", "track_published Mo CAMERA")
		mo.do(bridge.Publish{Publication: bridge.Publication{ID: camera, Audio: bridge.Muted}})
		expect("track_unpublished Mo CAMERA")
		mo.do(bridge.Publish{Publication: bridge.Publication{ID: camera, Video: bridge.Live}})
		expect("track_unpublished Mo MICROPHONE", "track_published Mo CAMERA")
		w.join("ann")
		expect("participant_joined ANN")
		ann := w.join("ann")
		expect("participant_left ANN DUPLICATE_IDENTITY", "participant_joined ANN")
		ann.do(&livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}})
		expect("participant_left ANN CLIENT_INITIATED")
		mo.do(bridge.CloseRoom{Reason: bridge.ByEnd})
		expect("track_unpublished Mo CAMERA", "participant_left Mo ROOM_DELETED", "room_finished")
	})
}

// TestWebhooksCatchUp checks that each change is reported once after the notifier has fallen behind.
func TestWebhooksCatchUp(t *testing.T) {
	inBubble(t, func(w *world) {
		expect, stop := w.startWebhooks()
		defer stop()
		mo := w.guest("Mo")
		settle()
		for range 2 * bridge.DefaultOutbox {
			_ = mo.Do(context.Background(), bridge.Send{Topic: "livekit/packet"})
		}
		time.Sleep(time.Minute) // virtual time
		w.guest("Pia")
		_ = mo.Leave(context.Background(), bridge.ByWish)
		expect("room_started", "participant_joined Mo", "participant_left Mo", "participant_joined Pia")
	})
}

func TestWebhookSettings(t *testing.T) {
	for want, hook := range map[string]dialect.Webhook{
		"webhooks[0].url":   {URL: "app.example.org"},
		"webhooks[0].queue": {URL: "https://app.example.org", Queue: -1},
		"webhooks[0].key":   {URL: "https://app.example.org", Key: "other"},
	} {
		err := dialect.New().Mount(http.NewServeMux(), dialects.Env{Dev: true, Log: slog.New(slog.DiscardHandler), Config: func(c any) error {
			c.(*dialect.Config).Webhooks = []dialect.Webhook{hook}
			return nil
		}})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: %v, want %s", hook, err, want)
		}
	}
}
