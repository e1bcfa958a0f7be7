//go:build long && !race

package browser

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/capture/capturetest"
)

// TestCaptureOfEveryCodec checks that Chromium's best simulcast or spatial layer is captured despite 2 % loss, and decodes
// without errors.
func TestCaptureOfEveryCodec(t *testing.T) {
	dir := t.TempDir()
	proxy, err := mediatest.NewProxy()
	check(t, err)
	t.Cleanup(func() { _ = proxy.Close() })
	proxy.Set(mediatest.Loss{Up: 0.02})
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Recorder.Dir, c.Recorder.MinFree, c.Recorder.FFmpeg = dir, 0, ""
		c.Media.TCP, c.Media.Advertise, c.Media.ICELite = "", []string{proxy.Addr().String()}, true
	}})
	proxy.Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(n.Ports().UDP)))
	page, door, operator := serve(t), liveKitEndpoint(n.Ports().HTTP), node.Operator(n.Admin())
	script, err := os.ReadFile("livekit/scalable.js")
	check(t, err)
	for _, tt := range []struct{ codec, mode string }{{"vp8", "simulcast"}, {"h264", "simulcast"}, {"vp9", "L2T3_KEY"}, {"av1", "L2T3_KEY"}} {
		t.Run(tt.codec, func(t *testing.T) {
			token, err := door.Token(tt.codec, "ann", lkguest.JoinOptions{})
			check(t, err)
			g := openLKClient(t, page, "ann").guest
			g.run(string(script))
			g.run(fmt.Sprintf("window.scalable.publish(%q, %q, %q, %q)", door.URL, token, tt.codec, tt.mode))
			r, err := operator.StartRecording(t.Context(), admin.StartRecording{Room: tt.codec})
			check(t, err)
			time.Sleep(6 * time.Second) //nolint:forbidigo // a period of the recording
			_, err = operator.ControlRecording(t.Context(), r.ID, "stop")
			check(t, err)
			captured := filepath.Join(dir, "captures", r.ID)
			x, err := capture.ReadIndex(captured)
			if err != nil || len(x.Files) != 1 {
				t.Fatalf("%+v, %v", x, err)
			}
			frames := capturetest.FFmpeg(t, "-i", filepath.Join(captured, x.Files[0].Name), "-autoscale", "0", "-fps_mode", "passthrough",
				"-enc_time_base", "1/90000", "-f", "framecrc", "-")
			if best := bytes.Count(frames, fmt.Appendf(nil, " %d,", 640*360*3/2)); best < 15 {
				t.Errorf("%d frames of 640x360:\n%s\n%+v", best, frames, x.Events)
			}
			for _, e := range x.Events {
				if e.Type == capture.EventGap {
					t.Logf("%+v; %d packets were lost so far", e, proxy.Drops())
				}
			}
			out := filepath.Join(captured, "out.mp4")
			result, err := capture.Compose(t.Context(), captured, out, capture.ComposeOptions{Layout: capture.Single, Width: 320, Height: 180, FrameRate: 10})
			if err != nil || len(result.Warnings) > 0 {
				t.Errorf("%+v, %v", result, err)
			}
		})
	}
}
