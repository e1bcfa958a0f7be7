//go:build long && !race

package whip

import (
	"io"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/recording"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// The encoder sends its only key frame before the recordings start. The second node gets the video through a relay.
func TestRecordingReportsAnEncoderWithoutKeyFrames(t *testing.T) {
	nodes := node.Cluster(t, 2, func(c *config.Config) { c.Recorder.Dir, c.Recorder.MinFree = t.TempDir(), 0 })
	key := must(node.Operator(nodes[0].Admin()).CreateStreamKey(t.Context(), admin.StreamKeyRequest{Room: "demo", Name: "Stage", Consent: true}))(t)
	start(t, "ffmpeg", "-v info -stats_period 1 -progress - -re -f lavfi -i testsrc=s=96x96:r=10 -re -f lavfi -i sine=r=48000 -c:v libx264 -pix_fmt yuv420p "+
		"-tune zerolatency -g 10000 -threads 1 -c:a libopus -ac 2 -f whip -authorization "+key.Key+" "+key.URL).await(t, 5, "progress=continue")
	causes, ids := []recording.Cause{recording.NoKeyFrame, recording.NoPackets}, []string{} // a relay also waits for a key frame
	for _, n := range nodes {
		ids = append(ids, must(node.Operator(n.Admin()).StartRecording(t.Context(), admin.StartRecording{Room: "demo"}))(t).ID)
	}
	operator := node.Operator(nodes[0].Admin())
	await := func(id string, done func(admin.MediaRecording) bool) admin.MediaRecording {
		for deadline := time.Now().Add(5 * time.Minute); ; <-time.After(200 * time.Millisecond) { // polls
			r := must(operator.Recording(t.Context(), id))(t)
			if done(r) {
				return r
			}
			if r.State.Finished() || time.Now().After(deadline) {
				t.Fatalf("%+v", r)
			}
		}
	}
	for i, id := range ids {
		await(id, func(r admin.MediaRecording) bool { return len(r.Losses) > 0 })
		must(operator.ControlRecording(t.Context(), id, recording.Stop))(t)
		r := await(id, func(r admin.MediaRecording) bool { return r.State.Finished() })
		if r.State != recording.Complete || !strings.Contains(r.Reason, recording.ReasonMediaMissing) || len(r.Losses) != 1 {
			t.Fatalf("%+v", r)
		}
		if l := r.Losses[0]; l.Name != "Stage" || l.Track != "video" || l.Seconds < r.Seconds-3 || l.Cause != causes[i] {
			t.Errorf("%+v", r)
		}
		check(t, operator.DownloadRecording(t.Context(), id, r.Files[0].Name, io.Discard))
	}
}
