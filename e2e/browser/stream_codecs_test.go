//go:build long && !race

package browser

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/media/recorder/capture/capturetest"
)

// TestStreamOfEveryCodec checks that Chromium's simulcast and spatial layers move in a live picture.
func TestStreamOfEveryCodec(t *testing.T) {
	dir := t.TempDir()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Recorder.Dir, c.Recorder.MinFree, c.Recorder.Streaming = dir, 0, true
	}})
	page, door := serve(t), liveKitEndpoint(n.Ports().HTTP)
	script, err := os.ReadFile("livekit/scalable.js")
	check(t, err)
	grant, err := auth.NewAccessToken("devkey", "secret").SetVideoGrant(&auth.VideoGrant{RoomRecord: true}).ToJWT()
	check(t, err)
	ctx, err := twirp.WithHTTPRequestHeaders(t.Context(), http.Header{"Authorization": {"Bearer " + grant}, "Connection": {"close"}})
	check(t, err)
	egress := livekit.NewEgressProtobufClient(n.URL()+"/livekit", http.DefaultClient)
	for _, tt := range []struct{ codec, mode string }{
		{"vp8", "simulcast"}, {"h264", "simulcast"}, {"vp9", "L2T3_KEY"}, {"vp9", "L2T2"}, {"av1", "L2T3_KEY"}, {"av1", "L2T2"},
	} {
		room := tt.codec + "-" + tt.mode
		t.Run(room, func(t *testing.T) {
			token, err := door.Token(room, "ann", lkguest.JoinOptions{})
			check(t, err)
			g := openLKClient(t, page, "ann").guest
			g.run(string(script))
			g.run(fmt.Sprintf("window.scalable.publish(%q, %q, %q, %q)", door.URL, token, tt.codec, tt.mode))
			info, err := egress.StartRoomCompositeEgress(ctx, &livekit.RoomCompositeEgressRequest{
				RoomName: room, VideoOnly: true, SegmentOutputs: []*livekit.SegmentedFileOutput{{FilenamePrefix: room, SegmentDuration: 4}},
				Options: &livekit.RoomCompositeEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{Width: 640, Height: 360, Framerate: 25}},
			})
			check(t, err)
			defer egress.StopEgress(ctx, &livekit.StopEgressRequest{EgressId: info.EgressId})
			segment := awaitFile(t, dir, room+"_00003.ts") // a participant appears 5 s after the notice
			changed := capturetest.FFmpeg(t, "-i", segment, "-vf", "mpdecimate", "-fps_mode", "passthrough", "-f", "framecrc", "-")
			count := bytes.Count(changed, fmt.Appendf(nil, " %d,", 640*360*3/2))
			t.Logf("%d frames differ from their predecessor", count)
			if count < 25 || count > 45 { // the canvas changes 40 times
				t.Fail()
			}
			if keep := os.Getenv("LIVE_KEEP"); keep != "" {
				capturetest.FFmpeg(t, "-i", segment, "-frames:v", "1", filepath.Join(keep, room+".png"))
			}
		})
	}
}

// awaitFile returns the path of a file below a directory, once it exists.
func awaitFile(t *testing.T, dir, name string) (path string) {
	for end := time.Now().Add(time.Minute); path == ""; <-time.After(200 * time.Millisecond) { // polling
		if time.Now().After(end) {
			t.Fatalf("%s was not written", name)
		}
		filepath.WalkDir(dir, func(p string, _ os.DirEntry, _ error) error {
			if filepath.Base(p) == name {
				path = p
			}
			return nil
		})
	}
	return path
}
