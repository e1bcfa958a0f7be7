//go:build long && !race

package browser

import (
	"fmt"
	"log/slog"
	"os/exec"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// keyFrame returns a VP8 key frame of 320x180 pixels.
func keyFrame(t *testing.T) []byte {
	t.Helper()
	const headers = 32 + 12 // of an IVF file and its frame
	ivf, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc=size=320x180",
		"-frames:v", "1", "-pix_fmt", "yuv420p", "-c:v", "libvpx", "-f", "ivf", "-").Output()
	if err != nil {
		t.Fatalf("install Debian's package ffmpeg: %v", err)
	}
	return ivf[headers:]
}

// decodesOnlyVisible waits until each visible tile has decoded some frames while no hidden tile has decoded any. It
// returns the names on the visible tiles.
func (g *guest) decodesOnlyVisible() (visible map[string]bool) {
	g.Helper()
	var start map[string]int
	g.until("decodes only the visible tiles", func(s stats) error {
		now, slow := map[string]int{}, ""
		visible = map[string]bool{}
		restart := start == nil
		for _, p := range s.Participants {
			now[p.ID] = p.Frames
			restart = restart || p.Frames < start[p.ID] || !p.Visible && p.Frames > start[p.ID]
			if p.Visible {
				visible[p.Name] = true
				if p.Frames < start[p.ID]+10 || !p.Seen {
					slow = p.Name
				}
			}
		}
		if restart {
			start = now
			return fmt.Errorf("a hidden tile is decoded: %+v", s.Participants)
		}
		if slow != "" {
			return fmt.Errorf("%s is not decoded: %+v", slow, s.Participants)
		}
		return nil
	})
	return visible
}

// TestAmongFiftyCameras checks that the page decodes only the visible tiles, at their size, and stays responsive.
func TestAmongFiftyCameras(t *testing.T) {
	const cameras, microphones, longestStall = 50, 10, 500 * time.Millisecond
	n := node.Start(t, node.Options{Level: slog.LevelWarn, Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "meeting"}} }})
	frame, silence := keyFrame(t), []byte{0xf8, 0xff, 0xfe}
	for i := range cameras {
		c := dial(t, liveKitEndpoint(n.Ports().HTTP), fmt.Sprint("Camera ", i), lkguest.JoinOptions{Manual: true})
		publishSampleEvery(t, 200*time.Millisecond, c, livekittest.Camera, webrtc.MimeTypeVP8, frame)
		if i%(cameras/microphones) == 0 { // an audible participant is subscribed to on every page
			publishSample(t, c, livekittest.Microphone, webrtc.MimeTypeOpus, silence)
		}
	}
	g := openMeetingView(t, n, "meeting", "Vera")
	check(t, g.Show(t.Context(), screens["wide"]))
	g.submitsForm().shows("#people-count", fmt.Sprint(cameras+1))
	first := g.decodesOnlyVisible()
	if connections := eval[int](g, "new Set(window.lobby.connections().map((c) => c.pc)).size"); len(first) != 11 || connections != 2 {
		t.Errorf("%d visible cameras and %d peer connections, want 11 and one for each direction", len(first), connections)
	}
	if pictures() {
		g.save("grid")
	}

	g.run(`(window.stall = 0, new PerformanceObserver((list) => { for (const e of list.getEntries()) window.stall = Math.max(window.stall, e.duration); })
		.observe({ type: "longtask" }))`)
	g.presses("#show-people", "")
	g.presses("#next-page", "")
	for name := range g.decodesOnlyVisible() {
		if first[name] {
			t.Errorf("%s is on both pages", name)
		}
	}
	const highLayers = `window.lobby.frames().filter((f) => f.dir === "out" && /"layer":[12]/.test(f.text)).length`
	if n := eval[int](g, highLayers); n != 0 {
		t.Errorf("%d small tiles have requested a high layer", n)
	}
	g.presses(".tile .pin", "Camera")
	g.waitFor(highLayers + " === 1")
	t.Logf("with a pinned tile, %d of %d cameras are decoded", len(g.decodesOnlyVisible()), cameras)
	stall := ms(eval[float64](g, "window.stall"))
	t.Logf("the longest task of the page took %s", stall)
	if stall > longestStall {
		t.Errorf("the page did not respond for %s, want at most %s", stall, longestStall)
	}
}
