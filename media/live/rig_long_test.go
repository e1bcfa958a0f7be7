//go:build long && !race && linux

package live

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/scene"
)

// pause waits in real time, for a period that a test observes or measures.
func pause(d time.Duration) { <-time.After(d) }

func waitUntil(tb testing.TB, what string, met func() bool) {
	tb.Helper()
	for deadline := time.Now().Add(time.Minute); !met(); pause(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			tb.Fatalf("timed out waiting until %s", what)
		}
	}
}

func newEngine(tb testing.TB) *media.Engine {
	cfg := media.Default()
	cfg.UDP, cfg.TCP, cfg.Engine = "127.0.0.1:0", "", "portable"
	engine, err := media.New(cfg)
	check(tb, err)
	tb.Cleanup(func() { check(tb, engine.Close()) })
	return engine
}

// sendClip sends the frames of a clip in real time, as RTP. next returns the frame for a time, or nil.
func sendClip(tb testing.TB, codec string, interval time.Duration, next func(at time.Duration) []byte, send func(*rtp.Packet, time.Duration)) {
	payloader := map[string]rtp.Payloader{"VP8": &codecs.VP8Payloader{}, "H264": &codecs.H264Payloader{}, "opus": &codecs.OpusPayloader{}}[codec]
	rate := 90000
	if codec == "opus" {
		rate = 48000
	}
	ctx, cancel := context.WithCancel(tb.Context())
	var sending sync.WaitGroup
	tb.Cleanup(func() {
		cancel()
		sending.Wait()
	})
	sending.Go(func() {
		header := rtp.Header{Version: 2}
		for at := time.Since(testEpoch).Truncate(interval); ctx.Err() == nil; at += interval {
			pause(at - time.Since(testEpoch))
			payloads := payloader.Payload(1100, next(at))
			for i, payload := range payloads {
				header.SequenceNumber++
				header.Timestamp, header.Marker = uint32(int64(at.Seconds()*float64(rate)+0.5)), i == len(payloads)-1
				send(&rtp.Packet{Header: header, Payload: payload}, at)
			}
		}
	})
}

// testEpoch is the start of all clips.
var testEpoch = time.Now()

// publisher feeds a publication of an engine.
type publisher struct {
	scene.Source
	tb        testing.TB
	inlet     *media.Inlet
	clip      atomic.Pointer[capturetest.Clip] // nil: the video has stalled
	keyWanted atomic.Bool
}

func newPublisher(tb testing.TB, engine *media.Engine, name string, kind bridge.Source) *publisher {
	p := &publisher{tb: tb, Source: scene.Source{Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Name: name, Kind: kind}}
	var err error
	p.inlet, err = engine.NewInlet(p.Publication, func(string) { p.keyWanted.Store(true) })
	check(tb, err)
	p.inlet.SetAvailability(media.Availability{Open: [2]bool{true, true}, Layers: []forward.Offer{{}}})
	return p
}

// addTrack starts a track. level is the audio level (RFC 6464).
func (p *publisher) addTrack(codec string, level uint8, interval time.Duration, next func(at time.Duration) []byte) {
	track, state := bridge.Video, &p.Video
	if codec == "opus" {
		track, state = bridge.Audio, &p.Audio
	}
	*state = bridge.Live
	stream, err := p.inlet.AddStream(track, "", codec)
	check(p.tb, err)
	buffer, reported := make([]byte, 1500), -time.Hour
	sendClip(p.tb, codec, interval, next, func(packet *rtp.Packet, at time.Duration) {
		n, _ := packet.MarshalTo(buffer)
		if stream.Write(buffer[:n], level, track == bridge.Audio) == nil && at-reported >= time.Second {
			reported = at
			stream.SenderReport(uint64((at+time.Hour).Seconds()*(1<<32)), packet.Timestamp)
		}
	})
}

func (p *publisher) addVideo(codec string, clip capturetest.Clip) *publisher {
	p.clip.Store(&clip)
	current := &clip
	p.addTrack(codec, 0, clip.Interval, func(at time.Duration) []byte {
		if wanted := p.clip.Load(); wanted == nil || at%time.Second == 0 { // the clips have a key frame each second
			current = wanted
		}
		if current == nil {
			return nil
		}
		return current.At(at)
	})
	return p
}

func (p *publisher) addAudio(clip capturetest.Clip, level uint8) *publisher {
	p.addTrack("opus", level, clip.Interval, clip.At)
	return p
}

// saveFLV writes frames to a file for FFmpeg. LIVE_KEEP names a directory that outlasts the test.
func saveFLV(tb testing.TB, frames []Frame, sampleRate int) string {
	out := []byte("FLV\x01\x00\x00\x00\x00\x09\x00\x00\x00\x00")
	add := func(kind uint32, at time.Duration, parts ...[]byte) {
		body := slices.Concat(parts...)
		out = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(out, kind<<24|uint32(len(body))), uint32(at.Milliseconds())<<8)
		out = binary.BigEndian.AppendUint32(append(append(out, 0, 0, 0), body...), uint32(11+len(body)))
	}
	frames = slices.SortedStableFunc(slices.Values(frames), func(a, b Frame) int { return cmp.Compare(a.Time, b.Time) })
	if i := slices.IndexFunc(frames, func(f Frame) bool { return f.Key }); i >= 0 {
		sps, pps := frames[i].NALUs[0], frames[i].NALUs[1]
		add(flvVideo, 0, []byte{0x17, 0, 0, 0, 0, 1}, sps[1:4], []byte{0xff, 0xe1, 0, byte(len(sps))}, sps, []byte{1, 0, byte(len(pps))}, pps)
	}
	if index, ok := map[int]uint16{48000: 3, 44100: 4}[sampleRate]; ok {
		add(flvAudio, 0, binary.BigEndian.AppendUint16([]byte{0xaf, 0}, 2<<11|index<<7|1<<3))
	}
	for _, f := range frames {
		if f.NALUs == nil {
			add(flvAudio, f.Time, []byte{0xaf, 1}, f.AAC)
			continue
		}
		sample, err := h264.AVCC(f.NALUs).Marshal()
		check(tb, err)
		add(flvVideo, f.Time, []byte{map[bool]byte{true: 0x17, false: 0x27}[f.Key], 1, 0, 0, 0}, sample)
	}
	path := keptPath(tb, ".flv")
	check(tb, os.WriteFile(path, out, 0o600))
	return path
}

func keptPath(tb testing.TB, suffix string) string {
	return filepath.Join(cmp.Or(os.Getenv("LIVE_KEEP"), tb.TempDir()), strings.ReplaceAll(tb.Name(), "/", "-")+suffix)
}

// listDescendants returns the children of a process, and theirs.
func listDescendants(pid int) (all []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		text, _ := os.ReadFile(list)
		for field := range strings.FieldsSeq(string(text)) {
			child, _ := strconv.Atoi(field)
			all = append(append(all, child), listDescendants(child)...)
		}
	}
	return all
}

func readProcessFile(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name)) // it is empty if the process has ended
	return string(text)
}

// findChildren returns the descendants of this process with an argument.
func findChildren(argument string) []int {
	return slices.DeleteFunc(listDescendants(os.Getpid()), func(pid int) bool {
		return !strings.Contains(readProcessFile(pid, "cmdline"), "\x00"+argument+"\x00")
	})
}

// readStat returns a field of a process, numbered as in proc_pid_stat(5).
func readStat(pid, number int) (value int) {
	stat := readProcessFile(pid, "stat")
	if fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]); len(fields) > number {
		value, _ = strconv.Atoi(fields[number-3])
	}
	return value
}
