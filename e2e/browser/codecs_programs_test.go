//go:build long && !race

package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	nkmedia "dragoman/dialects/nkmedia/client"
	"dragoman/e2e/node"
)

// testFileCodecs publishes a file that FFmpeg has encoded in each codec, with LiveKit's Go SDK.
func testFileCodecs(t *testing.T, n *node.Node, viewers []*guest) {
	const x264 = "libx264 -bf 0 -profile:v " // browsers do not reorder frames
	encoders := map[string]string{
		"vp8.ivf":       "libvpx -deadline realtime",
		"vp9.ivf":       "libvpx-vp9 -deadline realtime -cpu-used 8",
		"av1.ivf":       "libaom-av1 -usage realtime -cpu-used 8",
		"baseline.h264": x264 + "baseline",
		"main.h264":     x264 + "main",
		"high.h264":     x264 + "high",
	}
	args := "-v error -f lavfi -i testsrc=s=96x96:r=5:d=30"
	for file, encoder := range encoders {
		args += fmt.Sprintf(" -pix_fmt yuv420p -threads 1 -g 5 -c:v %s %s", encoder, file)
	}
	ffmpeg := exec.CommandContext(timeoutContext(t), "ffmpeg", strings.Fields(args)...)
	ffmpeg.Dir = t.TempDir()
	if out, err := ffmpeg.CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg failed (\"make ffmpeg\" installs it): %v\n%s", err, out)
	}
	for file := range encoders {
		t.Run(file, func(t *testing.T) {
			track, err := lksdk.NewLocalFileTrack(filepath.Join(ffmpeg.Dir, file), lksdk.ReaderTrackWithFrameDuration(200*time.Millisecond))
			check(t, err)
			c := dial(t, liveKitEndpoint(n.Ports().HTTP), file, lkguest.JoinOptions{Manual: true})
			_, err = c.Room.LocalParticipant.PublishTrack(track, &lksdk.TrackPublicationOptions{Source: livekittest.Camera})
			check(t, err)
			together(inSubtest(t, viewers), "decodes the video", func(*guest) func(stats) error { return decodesVideo(file) })
		})
	}
}

// testGStreamerCodecs publishes each codec from webrtcbin, as an NkMEDIA client. GStreamer's C plugins have no RTP
// payloader for AV1.
func testGStreamerCodecs(t *testing.T, n *node.Node, viewers []*guest) {
	const x264 = "x264enc tune=zerolatency threads=1 key-int-max=5 ! video/x-h264,profile=%s ! rtph264pay config-interval=-1"
	for name, encoder := range map[string]string{
		"vp8":      "vp8enc deadline=1 ! rtpvp8pay",
		"vp9":      "vp9enc deadline=1 cpu-used=8 lag-in-frames=0 ! rtpvp9pay",
		"baseline": fmt.Sprintf(x264, "constrained-baseline"),
		"main":     fmt.Sprintf(x264, "main"),
		"high":     fmt.Sprintf(x264, "high"),
	} {
		t.Run(name, func(t *testing.T) {
			peer, viewers := startGStreamer(t, encoder), inSubtest(t, viewers)
			c, err := nkmedia.Join(timeoutContext(t), nkmedia.Config{
				URL: "ws://" + n.Ports().HTTP + "/nkmedia", Blind: true,
				Peers: func(context.Context, nkmedia.Use) (nkmedia.Negotiator, error) { return peer, nil },
			}, nkmedia.Ticket{Conf: "meeting", User: name, Pass: "secret"})
			check(t, err)
			defer c.Close()
			_, err = c.Publish(timeoutContext(t), nil)
			check(t, err)
			together(viewers, "decodes the video", func(*guest) func(stats) error { return decodesVideo(name) })
			// webrtcbin offers its second m-line with port 0 and a=bundle-only.
			together(viewers, "decodes the audio", func(*guest) func(stats) error { return decodesAudio(name) })
			check(t, c.Leave(timeoutContext(t)))
		})
	}
}

// gstreamer is a process of testdata/gstreamer.py. It implements nkmedia.Negotiator.
type gstreamer struct {
	in  io.WriteCloser
	out io.ReadCloser
}

func startGStreamer(t *testing.T, encoder string) gstreamer {
	t.Helper()
	// Debian installs the bindings only for its own interpreter.
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/gstreamer.py", encoder)
	cmd.Stderr = t.Output()
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	check(t, inErr, outErr, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed the process
	return gstreamer{in, out}
}

func (g gstreamer) Offer(ctx context.Context) (offer string, err error) {
	defer context.AfterFunc(ctx, func() { _ = g.out.Close() })()
	if err := json.NewDecoder(g.out).Decode(&offer); err != nil {
		return "", fmt.Errorf("no offer from GStreamer (\"make gstreamer\" installs it): %w", err)
	}
	return offer, nil
}

func (g gstreamer) Accept(_ context.Context, answer string) error {
	return json.NewEncoder(g.in).Encode(answer)
}

func (gstreamer) Answer(context.Context, string) (string, error) { return "", errors.ErrUnsupported }

func (g gstreamer) Close() error { return g.in.Close() }
