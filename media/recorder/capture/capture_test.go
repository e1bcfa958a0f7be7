package capture

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/frames/framestest"
)

const live, muted, absent = bridge.Live, bridge.ForceMuted, bridge.Absent

func TestCaptureFollowsSenderReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		p := r.publish("Ann", bridge.Camera, live, live)
		v, a := p.FakeVP8(), framestest.FakeOpus()
		v.Latency, v.Drift, v.Delay = 300*time.Millisecond, 2e-3, framestest.Retransmitted(0.05)
		a.Drift, a.Delay = -2e-3, framestest.Retransmitted(0.05)
		p.Send(v)
		p.Send(a)
		time.Sleep(time.Minute) // virtual time
		x := r.finish()
		if len(x.Files) != 1 || x.Files[0].Name != "source-1-1.webm" || x.Duration != time.Minute || r.Stats().Gaps != 0 {
			t.Fatalf("files %+v, duration %v, %+v", x.Files, x.Duration, r.Stats())
		}
		audio, video := readWebM(t, r.dir, x.Files[0])
		keys := 0
		for _, b := range video {
			if (b.at - b.sent()).Abs() > 10*time.Millisecond {
				t.Fatalf("the frame of %v is at %v", b.sent(), b.at)
			}
			if b.key {
				keys++
			}
		}
		if len(video) < 1480 || keys != 3 {
			t.Errorf("%d frames, %d key frames", len(video), keys)
		}
		for i, b := range audio {
			if b.at != time.Duration(i)*audioFrame {
				t.Fatalf("audio packet %d is at %v", i, b.at)
			}
		}
		if real := len(slices.DeleteFunc(audio, func(b block) bool { return b.data[0] != 0x78 })); real < 2980 || real > 2995 {
			t.Errorf("%d of 2994 audio packets", real)
		}
	})
}

func TestLossSkipsToKeyFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		p := r.publish("Ann", bridge.Camera, absent, live)
		v := p.FakeVP8()
		v.Delay = func(at time.Duration) time.Duration {
			if at == 2*time.Second {
				return -1
			}
			return 0
		}
		p.Send(v)
		time.Sleep(5 * time.Second) // virtual time
		x := r.finish()
		_, video := readWebM(t, r.dir, x.Files[0])
		next := video[slices.IndexFunc(video, func(b block) bool { return b.sent() >= 2*time.Second })]
		if !next.key || next.at > 3100*time.Millisecond {
			t.Errorf("the first frame after the loss is at %v, key %v", next.at, next.key)
		}
		if gaps := eventsOf(x, EventGap); len(gaps) != 1 || gaps[0].Reason != "packet loss" || gaps[0].Millis+gaps[0].Length != next.at.Milliseconds() {
			t.Errorf("gaps: %+v", gaps)
		}
	})
}

// The engine's cache holds up to 2 s of video from before the participant was told or agreed.
func TestNothingFromBeforeSetOrDuringMute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		p := r.newPublisher("Ann", bridge.Camera)
		p.Send(p.FakeVP8())
		p.Send(framestest.FakeOpus())
		for _, state := range []bridge.TrackState{live, muted, live} {
			time.Sleep(1010 * time.Millisecond / 2) // virtual time
			p.set(state, state)
			time.Sleep(1010 * time.Millisecond / 2) // virtual time
		}
		r.Remove(p.Publication)
		time.Sleep(time.Second) // virtual time
		x := r.finish()
		audio, video := readWebM(t, r.dir, x.Files[0])
		excluded := func(at time.Duration) bool {
			ms := at.Milliseconds()
			return ms < 490 || ms > 1515 && ms < 2510 || ms > 3030
		}
		for _, b := range video {
			if excluded(b.sent()) {
				t.Errorf("the frame of %v was captured", b.sent())
			}
		}
		for _, b := range audio {
			if excluded(b.at) && b.data[0] == 0x78 {
				t.Errorf("the audio of %v was captured", b.at)
			}
		}
		if last := video[len(video)-1].at; len(x.Files) != 1 || last < 2900*time.Millisecond || len(audio) < 120 {
			t.Errorf("%d files; the video ends at %v; %d audio packets", len(x.Files), last, len(audio))
		}
	})
}

func TestNewTrackStartsNewFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		ann, ben := r.publish("Ann", bridge.Camera, live, muted), r.publish("Ben", bridge.Camera, absent, live)
		ann.Send(framestest.FakeOpus())
		ben.Send(ben.FakeVP8())
		time.Sleep(3 * time.Second) // virtual time
		ann.set(live, live)
		ann.Send(ann.FakeVP8())
		ben.set(live, live)
		ben.Send(framestest.FakeOpus())
		time.Sleep(3 * time.Second) // virtual time
		var got []string
		for _, f := range r.finish().Files {
			got = append(got, f.Name+" "+f.Audio+" "+f.Video)
		}
		slices.Sort(got)
		want := []string{"source-1-1.ogg opus ", "source-1-2.webm opus VP8", "source-2-1.webm  VP8", "source-2-2.webm opus VP8"}
		if !slices.Equal(got, want) {
			t.Errorf("files %q, want %q", got, want)
		}
	})
}

func TestAudioCodecs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		for _, codec := range []string{"PCMU", "G722"} {
			r.publish(codec, bridge.Camera, live, absent).Send(stream{
				Codec: codec, Interval: 30 * time.Millisecond,
				Frame: func(time.Duration) []byte { return bytes.Repeat([]byte{0x20, 0x20, 0x20, 0xa0, 0xa0, 0xa0}, 40) },
			})
		}
		time.Sleep(time.Second) // virtual time
		x := r.finish()
		if gaps := eventsOf(x, EventGap); len(x.Files) != 2 || len(gaps) != 0 {
			t.Fatalf("files %+v, gaps %+v", x.Files, gaps)
		}
		for _, f := range x.Files {
			if length, err := finishFile(filepath.Join(r.dir, f.Name)); err != nil || length != time.Second || f.Size < 1500 {
				t.Errorf("%+v: duration %v, %v", f, length, err)
			}
		}
	})
}

func TestDamagedPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		p := r.publish("Ann", bridge.Camera, live, live)
		v, a := p.FakeVP8(), framestest.FakeOpus()
		good := v.Frame
		v.Frame = func(at time.Duration) []byte {
			if at == time.Second {
				return []byte{0, 1, 2}
			}
			return good(at)
		}
		a.Frame = func(time.Duration) []byte { return []byte{0xfb, 0xff} }
		p.Send(v)
		p.Send(a)
		time.Sleep(3 * time.Second) // virtual time
		x := r.finish()
		gaps := eventsOf(x, EventGap)
		if len(gaps) != 2 || gaps[0].Reason != "damaged Opus packet" || gaps[1].Reason != "damaged VP8 frame: invalid key frame header" {
			t.Errorf("gaps: %+v", gaps)
		}
		if _, video := readWebM(t, r.dir, x.Files[0]); len(video) < 70 {
			t.Errorf("%d frames", len(video))
		}
	})
}

func TestPublisherCannotFloodTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		r.publish("Ann", bridge.Camera, absent, live).Send(stream{Codec: "VP8", Interval: 5 * time.Millisecond, Frame: func(at time.Duration) []byte {
			return []byte{0, 0, 0, 0x9d, 0x01, 0x2a, byte(at / (5 * time.Millisecond) % 3), 0, 180, 0} // a width of 0 is invalid
		}})
		time.Sleep(5 * time.Second) // virtual time
		if x := r.finish(); len(x.Events) > 15 || r.Stats().Gaps < 300 {
			t.Errorf("%d events, %+v", len(x.Events), r.Stats())
		}
	})
}

// faultyFile calls before ahead of each write, which returns how many bytes fit.
type faultyFile struct {
	writeFile
	before func(n int) int
}

func (f faultyFile) Write(b []byte) (int, error) {
	n, err := f.writeFile.Write(b[:f.before(len(b))])
	if err == nil && n < len(b) {
		err = &os.PathError{Op: "write", Path: "/private/path", Err: syscall.ENOSPC}
	}
	return n, err
}

func faultyDisk(before func(n int) int) createFunc {
	return func(path string) (writeFile, error) {
		f, err := createFile(path)
		return faultyFile{f, before}, err
	}
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free := 300_000
		r := newRig(t, faultyDisk(func(n int) int {
			n = min(n, free)
			free -= n
			return n
		}))
		p := r.publish("Ann", bridge.Camera, live, live)
		p.Send(p.FakeVP8())
		<-r.Done()
		if err := r.Close(); err == nil || err.Error() != "cannot write source-1-1.webm: the disk is full: no space left on device" {
			t.Errorf("Close: %v", err)
		}
		if err := r.Set(p.Source); bridge.CodeOf(err) != bridge.Closed || p.Tracks[bridge.Video].Receivers() != 0 {
			t.Errorf("Set: %v", err)
		}
		x, err := Repair(r.dir)
		if err != nil || !x.Ended {
			t.Fatal(x, err)
		}
		if _, video := readWebM(t, r.dir, x.Files[0]); len(video) < 75 {
			t.Errorf("%d frames remain", len(video))
		}
	})
}

func TestBlockedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var block atomic.Bool
		r := newRig(t, faultyDisk(func(n int) int {
			if block.Swap(false) {
				time.Sleep(120 * time.Second) // virtual time
			}
			return n
		}))
		p := r.publish("Ann", bridge.Camera, live, live)
		p.Send(p.FakeVP8())
		time.Sleep(3 * time.Second) // virtual time
		block.Store(true)
		time.Sleep(5 * time.Second) // virtual time
		before := time.Now()
		r.publish("Ben", bridge.Camera, live, live)
		if time.Since(before) != 0 {
			t.Error("Set waited for the disk")
		}
		time.Sleep(122 * time.Second) // virtual time
		x := r.finish()
		_, video := readWebM(t, r.dir, x.Files[0])
		for i, b := range video[1:] {
			if b.sent()-video[i].sent() > 40*time.Millisecond && !b.key {
				t.Errorf("the frame of %v follows a gap", b.sent())
			}
		}
		if r.Stats().Dropped == 0 || video[len(video)-1].at < 129*time.Second {
			t.Errorf("%+v; the video ends at %v", r.Stats(), video[len(video)-1].at)
		}
		if gaps := eventsOf(x, EventGap); len(gaps) != 1 || gaps[0].Reason != frames.ErrQueueFull.Error() || gaps[0].Length < 5000 {
			t.Errorf("gaps: %+v", gaps)
		}
	})
}

// fakeH264 has valid parameter sets and slices that cannot be decoded.
func fakeH264() stream {
	sps := []byte{0x67, 0x42, 0xc0, 0x28, 0xd9, 0x00, 0x78, 0x02, 0x27, 0xe5, 0x84, 0, 0, 3, 0, 4, 0, 0, 3, 0, 0xf0, 0x3c, 0x60, 0xc9, 0x20}
	return stream{Codec: "H264", Interval: 40 * time.Millisecond, Frame: func(time.Duration) []byte {
		return bytes.Join([][]byte{nil, sps, {0x68, 0xce, 0x3c, 0x80}, append([]byte{0x65}, bytes.Repeat([]byte{0x88}, 2000)...)}, []byte{0, 0, 0, 1})
	}}
}

// A copy of the directory of a running capture is what a crash leaves. Each file also loses part of its last write.
func TestRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		ann, ben := r.publish("Ann", bridge.Camera, live, live), r.publish("Ben", bridge.Camera, live, live)
		ann.Send(ann.FakeVP8())
		ben.Send(fakeH264())
		r.publish("Cem", bridge.Camera, live, absent).Send(framestest.FakeOpus())
		r.SetSpeaker(ann.Participant)
		const crash = 9950 * time.Millisecond
		time.Sleep(crash) // virtual time
		dir := filepath.Join(t.TempDir(), "copy")
		if err := os.CopyFS(dir, os.DirFS(r.dir)); err != nil {
			t.Fatal(err)
		}
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if e.IsDir() {
				continue
			}
			data, _ := os.ReadFile(filepath.Join(dir, e.Name()))
			if e.Name() == IndexFile {
				data = append(data, `{"t":9000,"event":"remove"`...)
			}
			os.WriteFile(filepath.Join(dir, e.Name()), data[:len(data)-5], 0o600)
		}
		x, err := Repair(dir)
		if err != nil || !x.Ended || x.Failure != "the capture was interrupted" || len(x.Files) != 3 || x.Duration < crash-5*time.Second {
			t.Fatalf("%+v, %v", x, err)
		}
		if err := Mix(t.Context(), MixOptions{}, dir); err != nil {
			t.Fatal(err)
		}
		for _, f := range append(x.Files, File{Name: MixFile}) {
			before, _ := os.ReadFile(filepath.Join(dir, f.Name))
			if length, err := finishFile(filepath.Join(dir, f.Name)); err != nil || length < crash-5*time.Second || length > crash {
				t.Errorf("%s lasts %v, %v", f.Name, length, err)
			}
			if after, _ := os.ReadFile(filepath.Join(dir, f.Name)); !bytes.Equal(before, after) {
				t.Errorf("a second repair changes %s", f.Name)
			}
			os.Truncate(filepath.Join(dir, f.Name), 100)
		}
		if x, err := Repair(dir); err != nil || len(x.Files) != 0 || x.HasMix || len(eventsOf(x, EventEnd)) != 1 {
			t.Errorf("files without media: %+v, %v", x, err)
		}
	})
}
