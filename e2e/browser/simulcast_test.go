//go:build long && !race

package browser

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"testing"
	"time"

	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// sentLayer holds a browser's send statistics for one layer.
type sentLayer struct {
	RID           string
	Width, Height int
	Frames, Bytes int // so far
}

// watched holds a page's measurements of one track's frames and of its own responsiveness.
type watched struct {
	Width  int     // of the last frame
	Frames int     // since begin was called
	Same   int     // consecutive frames with the current width
	Gap    float64 // the longest time without a frame since then, in ms
	Idle   float64 // since the last frame, in ms
	Stall  float64 // the longest time in which the page did not run, in ms
	SSRCs  []int   // of all streams so far
	Lost   int     // packets, by their sequence numbers
	Keys   int     // key frames
	NACKs  int
}

// watching is a script that counts frames as they leave the decoder, whether or not they are drawn. A stalled page
// sees no frames, so the script also measures its own stalls.
const watching = `window.watching = (track, receiver) => {
	const w = window.watched = { width: 0, ssrcs: new Set() };
	const now = () => performance.now();
	w.begin = () => Object.assign(w, { frames: 0, same: 0, gap: 0, stall: 0, last: now(), ticked: now() });
	w.begin();
	const reader = new MediaStreamTrackProcessor({ track: track.clone() }).readable.getReader();
	(async () => {
		for (;;) {
			const { value, done } = await reader.read();
			if (done) return;
			w.same = value.displayWidth === w.width ? w.same + 1 : 1;
			w.width = value.displayWidth;
			value.close();
			w.gap = Math.max(w.gap, now() - w.last);
			w.last = now();
			w.frames++;
		}
	})();
	setInterval(() => {
		w.stall = Math.max(w.stall, now() - w.ticked);
		w.ticked = now();
	}, 20);
	w.read = async () => {
		const report = receiver ? [...(await receiver.getStats()).values()].filter((s) => s.type === "inbound-rtp") : [];
		for (const s of report) w.ssrcs.add(s.ssrc);
		const [s] = report;
		return { ...w, idle: now() - w.last, ssrcs: [...w.ssrcs], lost: s?.packetsLost, keys: s?.keyFramesDecoded, nacks: s?.nackCount };
	};
}`

// camera is the expression for the camera's RTCRtpSender in the publisher's page.
const camera = `window.lobby.connections().flatMap((c) => c.pc.getSenders()).find((s) => s.track?.kind === "video")`

// layers returns a browser's send statistics for each layer of its camera, by RID.
func (g *guest) layers() map[string]sentLayer {
	g.Helper()
	all := map[string]sentLayer{}
	for _, l := range eval[[]sentLayer](g, `(async () => [...(await `+camera+`.getStats()).values()].filter((s) => s.type === "outbound-rtp")
		.map((s) => ({ rid: s.rid, width: s.frameWidth || 0, height: s.frameHeight || 0, frames: s.framesEncoded, bytes: s.bytesSent })))()`) {
		all[l.RID] = l
	}
	return all
}

// waitForThreeLayers waits until a browser is sending frames on all three layers.
func (g *guest) waitForThreeLayers() {
	g.Helper()
	// On a busy host the browser would otherwise lower the resolution and drop layers.
	steadfast := `(async () => {
		const s = ` + camera + `;
		await s?.setParameters({ ...s.getParameters(), degradationPreference: "maintain-resolution" });
		return !!s;
	})()`
	var before map[string]sentLayer
	g.until("sends three layers", func(stats) error {
		if !eval[bool](g, steadfast) {
			return errors.New("it sends nothing yet")
		}
		now := g.layers()
		if before == nil {
			before = now
		}
		for rid, width := range map[string]int{"high": 1280, "medium": 640, "low": 320} {
			if l := now[rid]; l.Width != width || l.Frames < before[rid].Frames+minFrames {
				return fmt.Errorf("it sends %+v", now)
			}
		}
		return nil
	})
	g.Logf("%s sends %+v", g.name, g.layers())
}

// watch starts counting the frames received from a participant.
func (g *guest) watch(other string) {
	g.Helper()
	g.run(watching)
	g.until("receives "+other, func(s stats) error {
		p, err := s.find(other, false)
		if err == nil && !eval[bool](g, fmt.Sprintf(`(() => {
			window.watchedID = %q;
			const pc = window.lobby.connections().find((c) => c.id === window.watchedID)?.pc;
			const receiver = pc?.getReceivers().find((r) => r.track.kind === "video");
			if (receiver) window.watching(receiver.track, receiver);
			return !!receiver;
		})()`, p.ID)) {
			return errors.New("no peer connection has video yet")
		}
		return err
	})
}

// sees waits until the frame measurements satisfy met.
func (g *guest) sees(what string, met func(w watched) error) (w watched) {
	g.Helper()
	g.until("sees "+what, func(stats) error {
		w = eval[watched](g, "window.watched.read()")
		return met(w)
	})
	return w
}

// hasWidth returns a condition that holds after enough consecutive frames of a width.
func hasWidth(width int) func(watched) error {
	return func(w watched) error {
		if w.Width != width || w.Same < minFrames {
			return fmt.Errorf("%d frames, the last %d of them %d wide", w.Frames, w.Same, w.Width)
		}
		return nil
	}
}

func isVideoOff(w watched) error {
	if w.Idle < 1500 {
		return fmt.Errorf("a frame came %.0f ms ago", w.Idle)
	}
	return nil
}

// isBestLayer returns a condition that holds for frames of the highest layer that a browser is sending. An
// overloaded browser drops layers, and receivers then get the next lower one.
func isBestLayer(from *guest) func(watched) error {
	before, at := from.layers(), time.Now()
	living := before
	return func(w watched) error {
		if now := from.layers(); time.Since(at) > 2*time.Second {
			living = map[string]sentLayer{}
			for rid, l := range now {
				if l.Frames > before[rid].Frames {
					living[rid] = l
				}
			}
			before, at = now, time.Now()
		}
		width := 0
		for _, l := range living {
			width = max(width, l.Width)
		}
		if err := hasWidth(width)(w); err != nil {
			return fmt.Errorf("%w; sent are %v", err, living)
		}
		return nil
	}
}

// TestSimulcast checks that a viewer can switch between a browser's three layers with no freeze longer than a
// second, in one RTP stream without sequence number gaps.
func TestSimulcast(t *testing.T) {
	n := node.Start(t, node.Options{})
	from := open(t, n, "Paula", "k3k", url.Values{"room": {"layers"}, "autojoin": {"1"}})
	from.waitJoined()
	from.waitForThreeLayers()
	to := enterAsViewer(t, n, "layers", "Kim", "k3k")
	to.watch("Paula")
	to.sees("the best layer", hasWidth(1280))
	from.run(watching)
	from.run("window.watching(" + camera + ".track)")
	for _, step := range []struct {
		name, wish string
		met        func(watched) error
		off        bool
	}{
		{"the best layer", "{ substream: 2 }", isBestLayer(from), false},
		{"the lowest layer", "{ substream: 0 }", hasWidth(320), false},
		{"no video", "{ video: false }", isVideoOff, true},
		{"the best layer again", "{ video: true, substream: 2 }", isBestLayer(from), false},
		{"the middle layer", "{ substream: 1 }", hasWidth(640), false},
	} {
		from.run("window.watched.begin()")
		to.run("(window.watched.begin(), window.lobby.configure(window.watchedID, " + step.wish + "))")
		w := to.sees(step.name, step.met)
		f := eval[watched](from, "window.watched.read()")
		t.Logf("%s: %d frames, longest gap %.0f ms (its page stood still for %.0f ms; the camera's longest gap %.0f ms, its page %.0f ms); SSRCs %v, %d packets lost, %d key frames, %d NACKs",
			step.name, w.Frames, w.Gap, w.Stall, f.Gap, f.Stall, w.SSRCs, w.Lost, w.Keys, w.NACKs)
		// Allow for stalls of the camera and of the pages.
		if most := time.Second + ms(w.Stall) + ms(max(f.Gap, f.Stall)); !step.off && ms(w.Gap) > most {
			t.Errorf("%s: the video froze for %s, want at most %s", step.name, ms(w.Gap), most)
		}
		if len(w.SSRCs) != 1 {
			t.Errorf("%s: %d streams: %v", step.name, len(w.SSRCs), w.SSRCs)
		}
	}
	to.sees("no sequence number gap", func(w watched) error {
		if w.Lost != 0 {
			return fmt.Errorf("%d packets are lost", w.Lost)
		}
		return nil
	})
}

func ms(n float64) time.Duration { return time.Duration(n * float64(time.Millisecond)) }

// TestResubscribe checks that a restarted subscription continues on the browser's existing peer connection.
func TestResubscribe(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	from := enter(t, n, "again", "Paula", "k3k")
	to := enter(t, n, "again", "Kim", "k3k")
	to.meets(from)
	to.watch("Paula")
	to.run("(window.was = window.lobby.connections().find((c) => c.id === window.watchedID).pc, window.lobby.restart(window.watchedID))")
	to.until("has answered another offer", func(stats) error {
		if n := eval[int](to, `window.lobby.frames().filter((f) => f.dir === "out" && f.text.includes('"sdp_answer"')).length`); n < 2 {
			return fmt.Errorf("%d answers", n)
		}
		return nil
	})
	to.meets(from)
	if !eval[bool](to, "window.was === window.lobby.connections().find((c) => c.id === window.watchedID).pc") {
		t.Error("the browser created a new peer connection")
	}
}

// rates measures a browser's send rate for each layer, in bit/s.
func (g *guest) rates() map[string]int {
	g.Helper()
	var before map[string]sentLayer
	var at time.Time
	rates := map[string]int{}
	g.until("reports its send rates", func(stats) error {
		now := g.layers()
		if before == nil {
			before, at = now, time.Now()
		}
		for rid, l := range now {
			if l.Frames < before[rid].Frames+3*minFrames {
				return fmt.Errorf("%d frames of %s", l.Frames-before[rid].Frames, rid)
			}
			rates[rid] = int(float64(l.Bytes-before[rid].Bytes) * 8 / time.Since(at).Seconds())
		}
		if before, at = now, time.Now(); rates["high"] < rates["medium"]*3/2 {
			return fmt.Errorf("the layers' bitrates are too similar: %v", rates)
		}
		return nil
	})
	return rates
}

// TestAutomaticLayerSelection checks that a viewer whose dialect cannot select layers gets the highest layer that
// fits its network.
func TestAutomaticLayerSelection(t *testing.T) {
	n := node.Start(t, node.Options{})
	proxy, err := mediatest.NewProxy()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := proxy.Close(); err != nil {
			t.Error(err)
		}
	}()
	engine, err := net.ResolveUDPAddr("udp4", n.Ports().UDP)
	if err != nil {
		t.Fatal(err)
	}
	proxy.Start(engine)
	from := open(t, n, "Paula", "k3k", url.Values{"room": {"cap"}, "audio": {"0"}})
	from.run("window.lobby.join()")
	from.waitJoined()
	from.waitForThreeLayers()
	to := open(t, n, "Anna", "ahoy", url.Values{"room": {"cap"}, "audio": {"0"}, "video": {"0"}})
	// Rewrite the ICE candidates so that the page can connect only through the proxy.
	to.run(fmt.Sprintf(`(() => {
		const set = RTCPeerConnection.prototype.setRemoteDescription;
		RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
			const lines = sdp.split("\r\n").filter((l) => !/^a=candidate:.* tcp /i.test(l));
			return set.call(this, { type, sdp: lines.join("\r\n").replaceAll(/^(a=candidate:.* udp .* )%d( typ host)/gmi, "$1%d$2") });
		};
	})()`, engine.Port, proxy.Addr().Port()))
	to.run("window.lobby.join()")
	to.waitJoined()
	to.watch("Paula")
	to.sees("the best layer", hasWidth(1280))
	rates := from.rates()
	limit := rates["medium"] + (rates["high"]-rates["medium"])*3/4
	t.Logf("the layers have %v bit/s; the network of the viewer is limited to %d", rates, limit)
	proxy.Set(mediatest.Loss{Rate: limit})
	begin, width := time.Now(), 0
	to.sees("the middle layer for a while", func(w watched) error {
		if w.Width != width {
			width = w.Width
			t.Logf("%d wide after %s", width, time.Since(begin).Round(time.Millisecond))
		}
		if w.Width != 640 || w.Same < 2*minFrames {
			return fmt.Errorf("%d frames, the last %d of them %d wide", w.Frames, w.Same, w.Width)
		}
		return nil
	})
	t.Logf("the proxy dropped %d packets", proxy.Drops())
}
