//go:build long && !race && unix

package recording

import (
	"encoding/binary"
	"image"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dragoman/e2e/browser"
	"dragoman/e2e/node"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// valve blocks its users while it is locked.
type valve struct {
	sync.RWMutex
	unsent atomic.Int64 // RTP packets that the proxy's clients have numbered and not sent
}

func (v *valve) Write(b []byte) (int, error) {
	v.RLock()
	defer v.RUnlock()
	return len(b), nil
}

// proxy forwards TCP connections through the valve, until the listener and the connections are closed.
func (v *valve) proxy(l net.Listener, target string) {
	pipe := func(to, from net.Conn) {
		defer to.Close()
		io.Copy(io.MultiWriter(v, to), from)
	}
	for client, err := l.Accept(); err == nil; client, err = l.Accept() {
		if server, err := net.Dial("tcp", target); err == nil {
			go pipe(client, server)
			go v.countUnsent(io.TeeReader(client, io.MultiWriter(v, server)))
		}
	}
}

// countUnsent reads ICE-TCP frames. Chromium stops sending when its connectivity checks have had no response for seconds.
func (v *valve) countUnsent(r io.Reader) {
	last := map[string]uint16{}
	for size := uint16(0); binary.Read(r, binary.BigEndian, &size) == nil; {
		b := make([]byte, size)
		io.ReadFull(r, b)
		if isRTP := size > 12 && b[0]>>6 == 2 && b[1]>>5 != 6; isRTP {
			ssrc, seq := string(b[8:12]), binary.BigEndian.Uint16(b[2:])
			if previous, known := last[ssrc]; known {
				v.unsent.Add(int64(int16(seq - previous - 1)))
			}
			last[ssrc] = seq
		}
	}
}

// stallingClips block their sender.
type stallingClips struct {
	clips
	valve
}

func (c *stallingClips) Audio(at time.Duration) []byte {
	c.Write(nil)
	return c.clips.Audio(at)
}

// stallAll stalls for 0.5, 3 and 10 s.
func stallAll(stop, resume func()) {
	for _, length := range []time.Duration{500 * time.Millisecond, 3 * time.Second, 10 * time.Second} {
		<-time.After(3 * time.Second)
		stop()
		<-time.After(length)
		resume()
	}
	<-time.After(7 * time.Second)
}

// silenceIn returns how long the tone of a file is interrupted, apart from its first and last second.
func silenceIn(t *testing.T, file string) (sum time.Duration) {
	const rate, window = 8000, 80
	pcm := capturetest.FFmpeg(t, "-i", file, "-af", "volume=20", "-ar", "8000", "-ac", "1", "-f", "s8", "-")
	for samples := range slices.Chunk(pcm[rate:len(pcm)-rate], window) {
		if !slices.ContainsFunc(samples, func(s byte) bool { return int8(s) > 2 }) {
			sum += window * time.Second / rate
		}
	}
	return sum
}

// sendTone replaces a page's microphone. DTX would take a steady tone for noise.
const sendTone = `navigator.mediaDevices.getUserMedia = async () => {
	const context = new AudioContext({latencyHint: 0.1}), output = new MediaStreamAudioDestinationNode(context, {channelCount: 1});
	const tone = new OscillatorNode(context, {frequency: 660}), tremolo = new OscillatorNode(context, {frequency: 4});
	const volume = new GainNode(context, {gain: 0.2});
	tremolo.connect(new GainNode(context, {gain: 0.15})).connect(volume.gain);
	tone.connect(volume).connect(output);
	tone.start();
	tremolo.start();
	return output.stream;
}`

func joinInChromium(t *testing.T, addr string) {
	b, err := browser.Chromium(t.Context())
	check(t, err)
	t.Cleanup(b.Close)
	tab, err := b.Tab(t.Context(), "Ann")
	check(t, err)
	check(t, tab.Preload("if (navigator.mediaDevices) "+sendTone), tab.Open(t.Context(), "http://"+addr+"/?room="+room+"&name=Ann&autojoin=1&video=0"))
	<-time.After(5 * time.Second)
}

// The media is on TCP, so that all of it arrives.
func TestStalls(t *testing.T) {
	for _, place := range []string{"sender", "network", "node", "network of Chromium"} {
		t.Run(place, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			check(t, err)
			defer l.Close()
			t.Setenv(advertiseEnv, l.Addr().String())
			cmd, ports := startProcess(t, t.TempDir(), "") // without FFmpeg, the files are the mix and the source
			network, sender := new(valve), &stallingClips{clips: newClips(t, "red", 1000)}
			go network.proxy(l, ports.TCP)
			isBrowser := place == "network of Chromium"
			if isBrowser {
				joinInChromium(t, ports.HTTP)
			} else {
				join(t, "ahoy", ports.HTTP, "Ann", synth.Config{Real: sender, TCP: true})
			}
			operator := node.Operator("http://" + ports.Admin)
			id := startRecording(t, operator)
			switch place {
			case "sender":
				stallAll(sender.Lock, sender.Unlock)
			case "node":
				stallAll(func() { cmd.Process.Signal(syscall.SIGSTOP) }, func() { cmd.Process.Signal(syscall.SIGCONT) })
			default:
				stallAll(network.Lock, network.Unlock)
			}
			_, err = operator.ControlRecording(t.Context(), id, "stop")
			check(t, err)
			r, dir := download(t, operator, id)
			mix, source := filepath.Join(dir, r.Files[0].Name), filepath.Join(dir, r.Files[1].Name)
			lost, unsent := silenceIn(t, mix), time.Duration(network.unsent.Load())*20*time.Millisecond
			if t.Logf("%v are lost; %v were not sent", lost, unsent); lost-unsent > 100*time.Millisecond {
				index, _ := os.ReadFile(filepath.Join(dir, "index.jsonl"))
				t.Errorf("%+v\n%s", r, index)
			}
			if isBrowser {
				return
			}
			flashes := capturetest.Flashes(t, source, image.Pt(20, 20), 22*time.Second, 5*time.Second)
			offset := capturetest.LargestOffset(t, flashes, capturetest.Beeps(t, source, 1000, 21*time.Second, 7*time.Second))
			if t.Logf("the beep follows the flash by %v", offset); offset.Abs() > 50*time.Millisecond {
				t.Fail()
			}
		})
	}
}
