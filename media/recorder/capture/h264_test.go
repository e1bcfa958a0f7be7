package capture

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/h264/h264test"
)

// sample is a frame of a synthetic stream in a captured file.
type sample struct {
	number             int
	decoded, displayed time.Duration // on the capture's clock
	key                bool
	data               []byte
}

func readSamples(t *testing.T, dir string, files ...File) (samples []sample) {
	t.Helper()
	for _, f := range files {
		data, _ := os.ReadFile(filepath.Join(dir, f.Name))
		var parts fmp4.Parts
		if err := parts.Unmarshal(data[max(bytes.Index(data, []byte("moof"))-4, 0):]); err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			ticks := part.Tracks[0].BaseTime
			for _, s := range part.Tracks[0].Samples {
				number, _ := strconv.Atoi(string(s.Payload[len(s.Payload)-4:]))
				at := f.Start + fromTicks(ticks, videoRate)
				samples = append(samples, sample{number, at, at + frames.RTPDuration(uint32(s.PTSOffset), videoRate), !s.IsNonSyncSample, s.Payload})
				ticks += uint64(s.Duration)
			}
		}
	}
	return samples
}

func listNumbers(samples []sample) (numbers []int) {
	for _, s := range samples {
		numbers = append(numbers, s.number)
	}
	return numbers
}

func newStructure(frames, bFrames, recovery int) h264test.Structure {
	return h264test.Structure{Sequence: h264test.Sequence{References: 2}, Frames: frames, KeyInterval: 10, BFrames: bFrames, Slices: 4, Recovery: recovery}
}

var plainFraming = h264test.Framing{PayloadSize: 1200, Markers: h264test.MarkFrames}

func TestH264IsCapturedInFull(t *testing.T) {
	for seed := range 40 {
		synctest.Test(t, func(t *testing.T) {
			r, s := newRig(t, createFile), h264test.Synthesize(uint64(seed), newStructure(70, seed%4, seed%3-1))
			r.newEncoder(s).sendFrames(0, len(s.Frames))
			x := r.finish()
			samples := readSamples(t, r.dir, x.Files...)
			if len(x.Files) != 1 || len(samples) != len(s.Frames) || len(videoGaps(x)) > 0 {
				t.Fatalf("seed %d, %v: frames %v, gaps %q", seed, s, listNumbers(samples), videoGaps(x))
			}
			for i, got := range samples {
				f := s.Frames[i]
				offset := got.displayed - frames.RTPDuration(f.Packets[len(f.Packets)-1].Timestamp, videoRate)
				isWhole := !slices.ContainsFunc(f.Slices(), func(nal []byte) bool { return !bytes.Contains(got.data, nal) })
				if !isWhole || got.key != f.Key || offset.Abs() > time.Millisecond || got.decoded > got.displayed || i > 0 && got.decoded <= samples[i-1].decoded {
					t.Fatalf("seed %d, %v: frame %d is decoded at %v and displayed at %v; whole: %v", seed, s, f.Number, got.decoded, got.displayed, isWhole)
				}
			}
		})
	}
}

// Without sender reports, the arrival places the frames, so the encoder's latency is unknown.
func TestForwardedBFramesKeepTheirTimes(t *testing.T) {
	for _, reports := range []bool{true, false} {
		for _, bFrames := range []int{2, 8} {
			synctest.Test(t, func(t *testing.T) {
				r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(300, bFrames, 0))
				s.Packetize(plainFraming)
				r.publish("Ann", bridge.Camera, absent, live).SendH264(s, reports)
				samples, tolerance := readSamples(t, r.dir, r.finish().Files...), 5*time.Millisecond
				if !reports {
					tolerance += 2 * s.Frames[0].SendAt
				}
				slices.SortFunc(samples, func(a, b sample) int { return cmp.Compare(a.displayed, b.displayed) })
				for i, got := range samples {
					if got.number != i || (got.displayed-time.Duration(i)*h264test.Interval).Abs() > tolerance {
						t.Fatalf("reports %v, %d B-frames: frame %d is number %d, at %v", reports, bFrames, i, got.number, got.displayed)
					}
				}
				if len(samples) != len(s.Frames) {
					t.Errorf("reports %v, %d B-frames: %d frames", reports, bFrames, len(samples))
				}
			})
		}
	}
}

// The first frames were sampled shortly before the capture, and move to its start.
func TestSqueezedBFramesStayInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(13, 3, -1))
		s.Packetize(plainFraming)
		e := r.newEncoder(s)
		e.set(absent, muted)
		time.Sleep(4 * h264test.Interval) // virtual time
		e.set(absent, live)
		e.sendFrames(0, 13)
		samples := readSamples(t, r.dir, r.finish().Files...)
		slices.SortFunc(samples, func(a, b sample) int { return cmp.Or(cmp.Compare(a.displayed, b.displayed), b.number-a.number) })
		if got := listNumbers(samples); len(got) != 13 || !slices.IsSorted(got) {
			t.Errorf("frames %v", got)
		}
	})
}

// A static screen sends no successor. Its last frame must reach the disk, where a crash cannot lose it.
func TestLastH264FrameIsWritten(t *testing.T) {
	for _, markers := range []h264test.Markers{h264test.MarkFrames, h264test.MarkSlices, h264test.MarkNothing} {
		for bFrames, wait := range []time.Duration{4 * time.Second, 8 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(7, bFrames, -1))
				s.Packetize(h264test.Framing{PayloadSize: 1200, Markers: markers})
				r.newEncoder(s).sendFrames(0, len(s.Frames))
				time.Sleep(wait) // virtual time
				synctest.Wait()
				if samples := readSamples(t, r.dir, File{Name: "source-1-1.mp4"}); len(samples) != 7 {
					t.Errorf("markers at %s, %d B-frames: frames %v", markers, bFrames, listNumbers(samples))
				}
			})
		}
	}
}

// A static screen sends no further frame that would cause the request.
func TestLostFragmentRequestsKeyFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(6, 0, -1))
		s.Packetize(h264test.Framing{PayloadSize: 8, Markers: h264test.MarkFrames})
		e, last := r.newEncoder(s), s.Frames[5]
		e.sendFrames(0, 5)
		e.sendPackets(last.SendAt, last.Packets[:len(last.Packets)-2])
		e.seq.Add(1)
		e.sendPackets(last.SendAt, last.Packets[len(last.Packets)-1:])
		time.Sleep(2 * videoWait) // virtual time
		if !e.WantKey.Load() {
			t.Error("no key frame was requested")
		}
	})
}

// An encoder that starts during a pause sends its only parameter sets then, in a packet that also has a slice.
func TestSetsFromPauseAreUsed(t *testing.T) {
	for _, size := range []int{8, 1200} {
		synctest.Test(t, func(t *testing.T) {
			r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(30, 0, -1))
			for i := range s.Frames {
				s.Frames[i].Units = s.Frames[i].Slices()
			}
			q := h264test.Sequence{References: 2}
			s.Frames[0].Units = append([][]byte{q.SPS(), q.PPS()}, s.Frames[0].Units...)
			s.Frames = slices.DeleteFunc(s.Frames, func(f h264test.Frame) bool { return !f.Key })
			s.Packetize(h264test.Framing{PayloadSize: size, Aggregate: true, Markers: h264test.MarkFrames})
			e := r.newEncoder(s)
			e.set(absent, muted)
			e.sendFrames(0, 1)
			e.set(absent, live)
			e.sendFrames(1, 3)
			if got := listNumbers(readSamples(t, r.dir, r.finish().Files...)); !slices.Equal(got, []int{10, 20}) {
				t.Errorf("payloads of %d bytes: frames %v", size, got)
			}
		})
	}
}

func TestRecoveryPointFromBeforeConsentIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(40, 0, 3))
		e := r.newEncoder(s)
		e.set(absent, muted)
		e.sendFrames(0, 5)
		time.Sleep(18*h264test.Interval - time.Since(r.start)) // virtual time
		e.set(absent, live)
		e.sendFrames(5, 40) // a backlog
		if got := readSamples(t, r.dir, r.finish().Files...); len(got) != 20 || got[0].number != 20 {
			t.Errorf("frames %v", listNumbers(got))
		}
	})
}

func TestUnusableH264NamesItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(20, 0, -1))
		s.Frames[5].Units = [][]byte{h264test.Sequence{ID: 7}.Slice(h264test.Slice{Type: "P"})}
		s.Packetize(plainFraming)
		r.newEncoder(s).sendFrames(0, 20)
		if gaps := videoGaps(r.finish()); !slices.Equal(gaps, []string{"unusable H264 frame: a parameter set is missing: PPS 7"}) {
			t.Errorf("gaps %q", gaps)
		}
	})
}

func TestTruncatedSPSIsCaptured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := h264test.Sequence{SARWidth: 4, SARHeight: 3}
		sps := q.SPS()
		units := [][]byte{sps[:len(sps)-1], q.PPS(), q.Slice(h264test.Slice{Type: "IDR", Data: "0000"})}
		r, s := newRig(t, createFile), &h264test.Stream{Frames: []h264test.Frame{{Units: units}}}
		s.Packetize(plainFraming)
		r.newEncoder(s).sendFrames(0, 1)
		if got := readSamples(t, r.dir, r.finish().Files...); len(got) != 1 {
			t.Errorf("%d frames", len(got))
		}
	})
}

func TestRepairCountsDisplayTimes(t *testing.T) {
	part := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: videoTrackID, Samples: []*fmp4.Sample{
		{Duration: 90, PTSOffset: 8910, Payload: []byte{1}}, {Duration: 3600, Payload: []byte{1}},
	}}}}
	dir := t.TempDir()
	m := &mp4Muxer{out: (&disk{dir: dir, create: createFile, counts: &counters{}}).open("source-1-1.mp4")}
	m.out.write([]byte("\x00\x00\x00\x08free"))
	m.writeBoxes(part.Marshal)
	m.out.close()
	if length, err := finishFile(filepath.Join(dir, "source-1-1.mp4")); err != nil || length != 100*time.Millisecond {
		t.Errorf("%v, %v", length, err)
	}
}
