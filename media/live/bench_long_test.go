//go:build long && !race && linux

package live

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
	"github.com/thesyncim/gopus"

	"dragoman/bridge"
	"dragoman/media/recorder/capture/capturetest"
)

const settle, window = 5 * time.Second, 15 * time.Second

// meeting has the media of each participant: the middle simulcast layer of a camera, and a microphone. One participant talks.
type meeting struct {
	cameras               int
	camera, speech, quiet capturetest.Clip
}

func loadMeeting(b *testing.B) meeting {
	path := filepath.Join(cmp.Or(os.Getenv("LIVE_KEEP"), b.TempDir()), "camera.ivf")
	if _, err := os.Stat(path); err != nil {
		options := "-t 10 -pix_fmt yuv420p -s 640x360 -c:v libvpx -threads 1 -deadline realtime -cpu-used -8 -g 600 -b:v 500k"
		capturetest.FFmpeg(b, slices.Concat([]string{"-filter_complex", capturetest.CameraGraph}, strings.Fields(options), []string{path})...)
	}
	ivf, err := os.ReadFile(path)
	check(b, err)
	return meeting{camera: capturetest.Clip{Interval: time.Second / 30, Frames: capturetest.SplitIVF(ivf)}, speech: encodeNoise(b, 0.2), quiet: encodeNoise(b, 0.001)}
}

func encodeNoise(b *testing.B, gain float64) capturetest.Clip {
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: 48000, Channels: 1, Application: gopus.ApplicationVoIP})
	check(b, err)
	check(b, e.SetBitrate(32000))
	clip, pcm, low := capturetest.Clip{Interval: capturetest.AudioInterval}, make([]float32, 960), 0.0
	for frame := range 100 {
		for i := range pcm {
			low = 0.9*low + 0.2*rand.NormFloat64()
			pcm[i] = float32(gain * low * math.Sin(float64(frame)/4))
		}
		packet, err := e.EncodeFloat32(pcm)
		check(b, err)
		clip.Frames = append(clip.Frames, packet)
	}
	return clip
}

func (m meeting) microphone(i int) (clip capturetest.Clip, level uint8) {
	if i == 0 {
		return m.speech, 25
	}
	return m.quiet, 70
}

// playCamera loops the camera, whose only key frame is its first.
func (m meeting) playCamera(keyWanted *atomic.Bool) func(time.Duration) []byte {
	n := -1
	return func(time.Duration) []byte {
		if n = (n + 1) % len(m.camera.Frames); keyWanted.Swap(false) {
			n = 0
		}
		return m.camera.Frames[n]
	}
}

// usage is the CPU time per second and the proportional set size of processes.
type usage struct{ cores, megabytes float64 }

// measure returns the usage by the name of the program. That of this process has the name "own".
func measure(b *testing.B, length time.Duration) map[string]usage {
	debug.FreeOSMemory()
	pause(settle)
	pids, before := append(listDescendants(os.Getpid()), os.Getpid()), map[int]int{}
	for _, pid := range pids {
		before[pid] = readStat(pid, 14) + readStat(pid, 15)
	}
	start := time.Now()
	pause(length)
	all, elapsed := map[string]usage{}, time.Since(start)
	for _, pid := range pids {
		name, command := "browser", readProcessFile(pid, "cmdline")
		if command == "" {
			b.Logf("process %d has ended during the measurement", pid)
		}
		for argument, program := range map[string]string{"libx264": "encoder", "s16le": "aac", "rawvideo": "decoders", "-test.bench": "own"} {
			if strings.Contains(command, "\x00"+argument) {
				name = program
			}
		}
		var kibibytes float64
		_, rest, _ := strings.Cut(readProcessFile(pid, "smaps_rollup"), "\nPss:")
		fmt.Sscan(rest, &kibibytes)
		ticks := max(readStat(pid, 14)+readStat(pid, 15)-before[pid], 0)
		all[name] = usage{all[name].cores + float64(ticks)/100/elapsed.Seconds(), all[name].megabytes + kibibytes*1024/1e6}
	}
	return all
}

func report(b *testing.B, parts map[string]usage, frames int, gap time.Duration) (total usage) {
	for name, u := range parts {
		b.Logf("%s: %.3f cores, %.0f MB", name, u.cores, u.megabytes)
		total = usage{total.cores + u.cores, total.megabytes + u.megabytes}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(total.cores, "cores")
	b.ReportMetric(total.megabytes, "MB")
	b.ReportMetric(float64(frames)/(settle+window).Seconds(), "frames/s")
	b.ReportMetric(gap.Seconds()*1000, "gap-ms")
	return total
}

// BenchmarkPicture measures a grid with audio at the default encoding, beside Chromium that receives the same tracks by
// WebRTC and shows them to the same encoder. It needs an idle host and -benchtime=1x. LIVE_FFMPEG selects the program.
func BenchmarkPicture(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	m, program := loadMeeting(b), cmp.Or(os.Getenv("LIVE_FFMPEG"), "ffmpeg")
	for _, m.cameras = range []int{4, 9} {
		var browser usage
		b.Run(fmt.Sprint(m.cameras, "/chromium"), func(b *testing.B) { browser = benchmarkChromium(b, m, program) })
		b.Run(fmt.Sprint(m.cameras, "/picture"), func(b *testing.B) {
			if u := benchmarkPicture(b, m, program); browser.cores > 0 {
				b.ReportMetric(u.cores/browser.cores, "cpu-ratio")
				b.ReportMetric(u.megabytes/browser.megabytes, "memory-ratio")
			}
		})
	}
}

// benchmarkPicture counts the children, and what the picture adds to this process.
func benchmarkPicture(b *testing.B, m meeting, program string) usage {
	engine := newEngine(b)
	var publishers []*publisher
	for i := range m.cameras {
		p := newPublisher(b, engine, fmt.Sprint("Participant ", i), bridge.Camera).addAudio(m.microphone(i))
		p.addTrack("VP8", 0, m.camera.Interval, m.playCamera(&p.keyWanted))
		publishers = append(publishers, p)
	}
	idle := measure(b, window/3)["own"]
	var out frameLog
	picture, err := Start(Config{Media: engine, FFmpeg: program, Sink: func(f Frame) { out.add(Frame{NALUs: slices.Clone(f.NALUs[:0])}) }})
	check(b, err)
	defer picture.Close()
	for _, p := range publishers {
		check(b, picture.Set(p.Source))
	}
	pause(settle)
	from, before := time.Now(), picture.Stats()
	parts := measure(b, window)
	parts["own"] = usage{parts["own"].cores - idle.cores, parts["own"].megabytes - idle.megabytes}
	s := picture.Stats()
	if s.Children != m.cameras+2 || s.Degradation != None || s.Sources != before.Sources {
		b.Errorf("the picture is incomplete: %+v", s)
	}
	return report(b, parts, int(s.Frames-before.Frames), out.findLongestGap(from))
}

// gridPage subscribes to the cameras and microphones, and reports the fewest frames that a camera has shown.
const gridPage = `<!doctype html><body style="margin:0;background:#111;color:#fff;font:20px sans-serif;overflow:hidden;cursor:none">
<script type="module">
const n = %d, columns = Math.ceil(Math.sqrt(n)), pc = new RTCPeerConnection(), videos = [];
const w = Math.floor(1280 / columns), h = 720 / columns;
for (let i = 0; i < n; i++) {
	const tile = document.body.appendChild(document.createElement("div"));
	tile.style = "position:absolute;width:" + w + "px;height:" + h + "px;left:" + (i %% columns) * w + "px;top:" + Math.floor(i / columns) * h + "px";
	tile.innerHTML = "<video autoplay style='width:100%%;height:100%%'></video><span style='position:absolute;left:0;bottom:0;background:#0008'>Participant " + i;
	tile.firstChild.srcObject = new MediaStream(["audio", "video"].map((kind) => pc.addTransceiver(kind, { direction: "recvonly" }).receiver.track));
	videos.push(tile.firstChild);
}
await pc.setLocalDescription();
await pc.setRemoteDescription({ type: "answer", sdp: await (await fetch("/offer", { method: "POST", body: pc.localDescription.sdp })).text() });
setInterval(() => fetch("/shown?frames=" + Math.min(...videos.map((v) => v.getVideoPlaybackQuality().totalVideoFrames))), 2000);
</script>`

// serveGrid serves the page and its media. The result is the page's latest report.
func serveGrid(b *testing.B, m meeting) (url string, shown *atomic.Int64) {
	var settings webrtc.SettingEngine
	settings.SetIncludeLoopbackCandidate(true)
	pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	check(b, err)
	b.Cleanup(func() { check(b, pc.Close()) })
	for i := range m.cameras {
		microphone, _ := m.microphone(i)
		var keyWanted atomic.Bool
		addPeerTrack(b, pc, "audio", "opus", i, microphone.Interval, microphone.At, new(atomic.Bool))
		addPeerTrack(b, pc, "video", "VP8", i, m.camera.Interval, m.playCamera(&keyWanted), &keyWanted)
	}
	mux, shown := http.NewServeMux(), new(atomic.Int64)
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, gridPage, m.cameras) })
	mux.HandleFunc("/shown", func(_ http.ResponseWriter, r *http.Request) {
		frames, _ := strconv.ParseInt(r.FormValue("frames"), 10, 64)
		shown.Store(frames)
	})
	mux.HandleFunc("/offer", func(w http.ResponseWriter, r *http.Request) {
		offer, _ := io.ReadAll(r.Body)
		failure, gathered := pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: string(offer)}), webrtc.GatheringCompletePromise(pc)
		answer, err := pc.CreateAnswer(nil)
		if err = cmp.Or(failure, err, pc.SetLocalDescription(answer)); err != nil {
			b.Error(err)
			return
		}
		<-gathered
		io.WriteString(w, pc.LocalDescription().SDP)
	})
	server := httptest.NewServer(mux)
	b.Cleanup(server.Close)
	return server.URL, shown
}

func addPeerTrack(b *testing.B, pc *webrtc.PeerConnection, kind, codec string, i int, interval time.Duration, next func(time.Duration) []byte, keyWanted *atomic.Bool) {
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: kind + "/" + codec}, fmt.Sprint(kind, i), fmt.Sprint("camera", i))
	check(b, err)
	sender, err := pc.AddTrack(track)
	check(b, err)
	go func() {
		for {
			packets, _, err := sender.ReadRTCP()
			if err != nil {
				return
			}
			for _, p := range packets {
				if _, ok := p.(*rtcp.PictureLossIndication); ok {
					keyWanted.Store(true)
				}
			}
		}
	}()
	sendClip(b, codec, interval, next, func(p *rtp.Packet, _ time.Duration) { track.WriteRTP(p) })
}

// startProgram returns the output of a program, which is killed with its children after the benchmark.
func startProgram(b *testing.B, display, program string, args ...string) *bufio.Reader {
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), "DISPLAY="+display), &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.StdoutPipe()
	check(b, err)
	check(b, cmd.Start())
	b.Cleanup(func() { cmd.Wait() })
	return bufio.NewReader(out)
}

// benchmarkChromium counts Chromium, Xvfb and one FFmpeg, as LiveKit's egress and Jibri run them. Their audio server is
// left out: Chromium mixes for no device, and FFmpeg encodes noise.
func benchmarkChromium(b *testing.B, m meeting, program string) usage {
	url, shown := serveGrid(b, m)
	profile := b.TempDir()
	number, err := startProgram(b, "", "Xvfb", "-displayfd", "1", "-screen", "0", "1280x720x24", "-nolisten", "tcp").ReadString('\n')
	check(b, err)
	display := ":" + strings.TrimSpace(number)
	startProgram(b, display, "chromium", append(strings.Fields("--no-sandbox --test-type --disable-gpu --no-first-run --disable-background-networking "+
		"--disable-component-update --disable-extensions --disable-sync --disable-dev-shm-usage --autoplay-policy=no-user-gesture-required "+
		"--allow-loopback-in-peer-connection --kiosk --window-position=0,0 --window-size=1280,720 "+
		"--disable-features=WebRtcHideLocalIpsWithMdns,MediaRouter,OptimizationHints,SpareRendererForSitePerProcess,Translate,InitialWebUI,"+
		"WebUIReloadButton,PreloadTopChromeWebUI"), "--user-data-dir="+profile, url)...)
	waitUntil(b, "Chromium shows all cameras", func() bool { return shown.Load() > 0 })

	var cfg Config
	cfg.setDefaults()
	inputs := "-nostdin -loglevel error -f x11grab -draw_mouse 0 -framerate 25 -video_size 1280x720 -i " + display +
		" -f lavfi -i anoisesrc=c=pink:a=0.2 -sws_flags fast_bilinear -pix_fmt yuv420p"
	output := &flvReader{r: startProgram(b, display, program, slices.Concat(strings.Fields(inputs), x264Args(cfg.Encoding), aacArgs(cfg.Encoding), flvOutput)...)}
	var out frameLog
	go func() {
		for _, err := output.next(flvVideo); err == nil; _, err = output.next(flvVideo) {
			out.add(Frame{NALUs: [][]byte{}})
		}
	}()
	pause(settle)
	from, before, shownBefore := time.Now(), len(out.video()), shown.Load()
	parts := measure(b, window)
	delete(parts, "own")
	total := report(b, parts, len(out.video())-before, out.findLongestGap(from))
	b.ReportMetric(float64(shown.Load()-shownBefore)/time.Since(from).Seconds(), "camera-frames/s")
	capturetest.FFmpeg(b, "-f", "x11grab", "-i", display, "-frames:v", "1", keptPath(b, ".png"))
	return total
}
