//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/node"
)

// joinWithDefaults joins with a Room that has livekit-client's default options, and counts its events.
func (f lkClient) joinWithDefaults(d lkguest.Door) {
	f.Helper()
	token, err := d.Token("meeting", f.name, lkguest.JoinOptions{Name: f.name})
	check(f.T, err)
	f.run(fmt.Sprintf(`(async () => {
		window.room = new LivekitClient.Room();
		window.fired = {};
		for (const e of ["trackSubscribed", "reconnecting", "signalReconnecting", "reconnected", "disconnected"]) {
			fired[e] = 0;
			room.on(e, () => fired[e]++);
		}
		await room.connect(%q, %q);
	})()`, d.URL, token))
}

// publishSample publishes a track that repeats one sample every second, until the test ends.
func publishSample(t *testing.T, c *lkguest.Client, source livekit.TrackSource, mime string, sample []byte) {
	t.Helper()
	publishSampleEvery(t, time.Second, c, source, mime, sample)
}

func publishSampleEvery(t *testing.T, interval time.Duration, c *lkguest.Client, source livekit.TrackSource, mime string, sample []byte) {
	t.Helper()
	track, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: mime})
	check(t, err)
	_, err = c.Room.LocalParticipant.PublishTrack(track, &lksdk.TrackPublicationOptions{Source: source})
	check(t, err)
	go func() {
		for tick := time.Tick(interval); ; {
			select {
			case <-tick:
				_ = track.WriteSample(media.Sample{Data: sample, Duration: interval}, nil) // the viewer checks the arrival
			case <-t.Context().Done():
				return
			}
		}
	}()
}

// TestLiveKitAmongManyCameras checks that livekit-client gets the tracks of 100 cameras with microphones, and
// packets of every camera.
func TestLiveKitAmongManyCameras(t *testing.T) {
	const cameras = 100
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	d := liveKitEndpoint(node.Start(t, node.Options{Level: slog.LevelWarn}).Ports().HTTP)
	lara := openLKClient(t, serve(t), "Lara")
	picture, sound := lara.samples(64)
	const perClient = 10 // a connection costs far more than a track
	for i := range cameras / perClient {
		c := dial(t, d, fmt.Sprint("p", i), lkguest.JoinOptions{Manual: true})
		for range perClient {
			publishSample(t, c, livekittest.Microphone, webrtc.MimeTypeOpus, sound[0])
			publishSample(t, c, livekittest.Camera, webrtc.MimeTypeVP8, picture)
		}
	}
	begin := time.Now()
	lara.joinWithDefaults(d)
	if err := lara.Wait(ctx, fmt.Sprintf("fired.trackSubscribed === %d", 2*cameras)); err != nil {
		t.Fatalf("%v; events: %s", err, eval[string](lara.guest, "JSON.stringify(fired)"))
	}
	t.Logf("all tracks were subscribed after %s", time.Since(begin))
	for receiving := 0; receiving < cameras; {
		var err error
		receiving, err = Eval[int](ctx, lara.Tab, `room.engine.pcManager.publisher.getStats().then((report) =>
			[...report.values()].filter((s) => s.type === "inbound-rtp" && s.kind === "video" && s.packetsReceived > 0).length)`)
		check(t, err)
	}
	if n := eval[int](lara.guest, "fired.reconnecting + fired.signalReconnecting + fired.disconnected"); n != 0 {
		t.Errorf("the client lost its connection %d times", n)
	}
}

// TestLiveKitTrackAfterReconnect checks that the application is notified of a track that is published just after
// livekit-client has reconnected in full, as happens when a node hands its rooms over.
func TestLiveKitTrackAfterReconnect(t *testing.T) {
	t.Parallel()
	for _, client := range []string{newestClient, oldClient} {
		t.Run(client, func(t *testing.T) { checkTrackAfterReconnect(t, serveClient(t, client)) })
	}
}

func checkTrackAfterReconnect(t *testing.T, root string) {
	d := liveKitEndpoint(node.Start(t, node.Options{Level: slog.LevelWarn}).Ports().HTTP)
	lara, luc := openLKClient(t, root, "Lara"), dial(t, d, "luc", lkguest.JoinOptions{})
	lara.joinWithDefaults(d)
	lara.run(`room.localParticipant.setMicrophoneEnabled(true).then(() => {})`)
	lara.run(`new Promise((resolve) => { room.once("reconnected", resolve); room.engine.reconnect(); })`)
	t.Log("the client still buffers events:", eval[bool](lara.guest, "room.engine.pendingReconnect"))
	check(t, luc.Publish(livekittest.Microphone))
	check(t, lara.Wait(timeoutContext(t), "fired.trackSubscribed === 1"))
}
