//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/browser/playback"
	"dragoman/media/mediatest"
)

// shortageTime is how long these scenarios of BenchmarkPoorNetworks are measured.
const shortageTime = 40 * time.Second

// newSpeaker returns a camera with layers of 900 and 160 kbit/s.
func newSpeaker() device { return device{Width: 640, FPS: 10, Bitrate: 900_000, Simulcast: true} }

// slides measures a line that carries the mean bitrate of slides beside a camera.
func (l *lab) slides() {
	const period = 8
	l.publish("slides", newSpeaker())
	l.publish("slides", device{Width: 1280, FPS: 5, Bitrate: 2_500_000, Screen: true, Slides: period})
	good := l.watch("slides", mediatest.Loss{})
	poor := l.watch("slides", mediatest.Loss{Uplink: 2_000_000, Delay: 20 * time.Millisecond})
	readFrames := func() playback.Frames {
		frames, err := Eval[playback.Frames](l.Context(), poor.tab, fmt.Sprintf("(playbackProbe.setSlidePeriod(%d), %s)", 1000*period, playback.ReadFrames))
		check(l, err)
		return frames
	}
	l.degradeNetworks()
	readFrames()
	l.record(2 * adaptTime)
	from := time.Now()
	l.record(shortageTime)
	_, latency := readFrames().CountSlides(from, time.Now())
	l.note("a slide every 8 s on 2 Mbit/s: the camera's kbit/s", math.Round(poor.gain(func(s sample) float64 { return s.CameraBytes })/125/poor.seconds()))
	l.note("slides: highest latency, s", latency.Seconds())
	l.note("slides: audio concealed, %", poor.concealed())
	l.note("slides: a good viewer's key frames", good.keyFrames())
}

// poorUplink measures a speaker whose uplink carries only the low layer.
func (l *lab) poorUplink() {
	proxy, speaker := l.addProxy(), newSpeaker()
	speaker.Port = proxy.Addr().Port()
	l.publish("uplink", speaker)
	viewer := l.watch("uplink", mediatest.Loss{})
	l.degradeNetworks()
	proxy.Set(mediatest.Loss{SendRate: 600_000, Queue: 400 * time.Millisecond, Delay: 30 * time.Millisecond, Up: 0.03, Burst: 3})
	l.record(shortageTime)
	l.note("the speaker's uplink falls to 600 kbit/s: video frozen, %", 100*viewer.frozen()/viewer.seconds())
	l.note("uplink: key frames", viewer.keyFrames())
	l.note("uplink: audio concealed, %", viewer.concealed())
	l.note("uplink: playout delay, ms", viewer.playoutDelay())
}

// lossyUplink measures a speaker whose uplink is wide, but loses packets in bursts. A listener that waits longer conceals less, so
// it notes the audio's age too.
func (l *lab) lossyUplink() {
	const ms = time.Millisecond
	proxy, speaker := l.addProxy(), newSpeaker()
	speaker.Port, speaker.Clock = proxy.Addr().Port(), true
	l.publish("bursts", speaker)
	listener := l.watch("bursts", mediatest.Loss{})
	l.degradeNetworks()
	proxy.Set(mediatest.Loss{SendRate: 5_000_000, Queue: 200 * ms, Delay: 40 * ms, Up: 0.05, BurstTime: 40 * ms})
	l.startAges(listener)
	l.record(shortageTime)
	ages := l.takeAges(listener)
	l.note("the speaker's uplink loses 5 % in bursts: audio concealed, %", listener.concealed())
	l.note("bursts: the audio's median age, ms", math.Round(1000*ages[len(ages)/2]))
	l.note("bursts: its 95th percentile, ms", math.Round(1000*ages[len(ages)*95/100]))
}

// changingLines measures viewers on DSL, Wi-Fi and a mobile line, and their cost for a good viewer.
func (l *lab) changingLines() {
	const delay = 20 * time.Millisecond
	l.publish("changing", newSpeaker())
	good := l.watch("changing", mediatest.Loss{})
	dsl := l.watch("changing", mediatest.Loss{Uplink: 3_000_000, Delay: delay})
	wifi := l.watch("changing", mediatest.Loss{Up: 0.02, Down: 0.02, Burst: 3, Delay: delay})
	mobile := l.watch("changing", mediatest.Loss{Uplink: 3_000_000, Delay: delay})
	l.degradeNetworks()
	ctx, cancel := context.WithTimeout(l.Context(), 2*shortageTime)
	defer cancel()
	var lines sync.WaitGroup
	lines.Go(func() { browseAndDownload(ctx, dsl.proxy) })
	lines.Go(func() {
		for network := wifi.network; bridge.Sleep(ctx, 5*time.Second); wifi.proxy.Set(network) {
			network.StallEnd = time.Now().Add(200 * time.Millisecond)
		}
	})
	lines.Go(func() {
		rates := []int{450_000, 1_500_000, 800_000, 3_000_000, 2_000_000}
		for i := 0; bridge.Sleep(ctx, 4*time.Second); i++ {
			mobile.proxy.Set(mediatest.Loss{Uplink: rates[i%len(rates)], Delay: delay})
		}
	})
	l.record(2 * shortageTime)
	lines.Wait()
	for i, w := range []*watcher{dsl, wifi, mobile} {
		name := []string{"DSL with web pages and a download", "Wi-Fi with stalls and bursts of loss", "a mobile line that changes"}[i]
		l.note(name+": audio concealed, %", w.concealed())
		l.note(name+": fps", w.gain(func(s sample) float64 { return s.Frames })/w.seconds())
	}
	l.note("a good viewer's key frames beside these three", good.keyFrames())
}

// browseAndDownload loads three web pages (RFC 8868, 5.1), and then downloads until ctx ends.
func browseAndDownload(ctx context.Context, line *mediatest.Proxy) {
	var connections sync.WaitGroup
	defer connections.Wait()
	for range 3 {
		for range 30 {
			connections.Go(func() { line.Download(ctx, 40_000) })
		}
		bridge.Sleep(ctx, shortageTime/3)
	}
	line.Download(ctx, math.MaxInt)
}
