package live

import (
	"bytes"
	"errors"
	"image"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/livetest"
	"dragoman/media/live/source"
	"dragoman/media/scene"
)

func check(tb testing.TB, errs ...error) {
	tb.Helper()
	if err := errors.Join(errs...); err != nil {
		tb.Fatal(err)
	}
}

// frameLog is a sink.
type frameLog struct {
	mu       sync.Mutex
	frames   []Frame
	arrivals []time.Time // of video
}

func (l *frameLog) add(f Frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.frames = append(l.frames, f); f.NALUs != nil {
		l.arrivals = append(l.arrivals, time.Now())
	}
}

func (l *frameLog) filter(keep func(Frame) bool) []Frame {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.frames), func(f Frame) bool { return !keep(f) })
}

func (l *frameLog) video() []Frame { return l.filter(func(f Frame) bool { return f.NALUs != nil }) }
func (l *frameLog) audio() []Frame { return l.filter(func(f Frame) bool { return f.NALUs == nil }) }

func (l *frameLog) lastTime() time.Duration {
	video := l.video()
	return video[len(video)-1].Time
}

// findLongestGap returns the longest time without a video frame, until the latest one.
func (l *frameLog) findLongestGap(since time.Time) (longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range l.arrivals {
		if at.After(since) {
			longest, since = max(longest, at.Sub(since)), at
		}
	}
	return longest
}

func (l *frameLog) checkOrder(tb testing.TB) {
	tb.Helper()
	for _, frames := range [][]Frame{l.video(), l.audio()} {
		for i, f := range frames {
			if f.Time < 0 || i > 0 && f.Time <= frames[i-1].Time {
				tb.Errorf("frame %d is at %v, and not after its predecessor", i, f.Time)
			}
			if f.Key && (f.NALUs[0][0]&0x1f != 7 || f.NALUs[1][0]&0x1f != 8) {
				tb.Errorf("the key frame at %v does not start with the parameter sets", f.Time)
			}
		}
	}
}

// fakeGroup decodes each shown video to one shade of grey, a frame after Show.
type fakeGroup struct {
	mu     sync.Mutex
	videos map[bridge.PublicationID]*fakeVideo
	serial uint64
	lower  bool
}

type fakeVideo struct {
	source.Publication
	luma  byte // 0: it has stalled
	box   image.Point
	image source.Image
}

func (g *fakeGroup) with(id bridge.PublicationID, use func(*fakeVideo)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.videos[id] == nil {
		g.videos[id] = &fakeVideo{}
	}
	use(g.videos[id])
}

func (g *fakeGroup) Set(p source.Publication) error {
	g.with(p.ID, func(v *fakeVideo) { v.Publication = p })
	return nil
}

func (g *fakeGroup) Remove(id bridge.PublicationID) {
	g.with(id, func(v *fakeVideo) { *v = fakeVideo{} })
}

func (g *fakeGroup) Show(id bridge.PublicationID, box image.Point) (rid string) {
	g.with(id, func(v *fakeVideo) {
		if v.box, rid = box, "high"; box.X < 200 || g.lower {
			rid = "low"
		}
	})
	return rid
}

func (g *fakeGroup) SetLowerLayers(on bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lower = on
}

func (g *fakeGroup) View(id bridge.PublicationID, use func(source.Image)) (found bool) {
	g.with(id, func(v *fakeVideo) {
		if found = v.image.YCbCr != nil; found {
			use(v.image)
		}
	})
	return found
}

func (g *fakeGroup) Advance(time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range g.videos {
		if v.box.X == 0 || v.Video != bridge.Live {
			v.image = source.Image{}
		} else if size := v.box; v.luma != 0 {
			img := wrapI420(make([]byte, size.X*size.Y*3/2), size.X, size.Y)
			img.fill(img.Rect, yuv{v.luma, 128, 128})
			g.serial++
			v.image = source.Image{YCbCr: img.YCbCr, Serial: g.serial, Decoded: time.Now()}
		}
	}
}

func (*fakeGroup) Stats() source.Stats { return source.Stats{} }
func (*fakeGroup) Close()              {}

// rig is a picture of 320x180 with fake sources and a fake FFmpeg, in virtual time.
type rig struct {
	*testing.T
	*Picture
	ffmpeg     livetest.FFmpeg
	sources    fakeGroup
	writeAudio func(time.Time, []int16)
	out        frameLog

	inputMu sync.Mutex
	luma    []byte // of the latest frame
	pcm     []byte
}

func runRig(t *testing.T, cfg Config, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, sources: fakeGroup{videos: map[bridge.PublicationID]*fakeVideo{}}}
		r.ffmpeg.OnImage = func(img *image.YCbCr) {
			r.inputMu.Lock()
			defer r.inputMu.Unlock()
			r.luma = append(r.luma[:0], img.Y...)
		}
		r.ffmpeg.OnAudio = func(pcm []byte) {
			r.inputMu.Lock()
			defer r.inputMu.Unlock()
			r.pcm = append(r.pcm, pcm...)
		}
		cfg.Sink, cfg.StartProcess, cfg.Encoding = r.out.add, r.ffmpeg.Start, ffmpeg.Encoding{Width: 320, Height: 180}
		var err error
		r.Picture, err = start(cfg, func(c source.Config) (sourceGroup, error) {
			r.writeAudio = c.WriteAudio
			return &r.sources, nil
		})
		check(t, err)
		defer r.Close()
		r.wait(time.Millisecond) // so that the test acts between two frames
		test(r)
		r.Close()
		if r.out.checkOrder(t); r.ffmpeg.Count(livetest.VideoEncoder)+r.ffmpeg.Count(livetest.AudioEncoder) > 0 {
			t.Error("an encoder has outlived the picture")
		}
	})
}

// tick is the time between two frames.
const tick = 40 * time.Millisecond

func (r *rig) wait(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

// join adds a live video of a shade of grey, without a name.
func (r *rig) join(kind bridge.Source, luma byte) scene.Source {
	src := scene.Source{Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Kind: kind, Audio: bridge.Live, Video: bridge.Live}
	r.setLuma(src, luma)
	check(r.T, r.Set(src))
	return src
}

func (r *rig) setLuma(src scene.Source, luma byte) {
	r.sources.with(src.Publication, func(v *fakeVideo) { v.luma = luma })
}

// The luma of the dark background and of its placeholders.
const backgroundLuma, placeholderLuma = 31, 56

func (r *rig) countPixels(luma byte) int {
	r.inputMu.Lock()
	defer r.inputMu.Unlock()
	return bytes.Count(r.luma, []byte{luma})
}

// wantShades compares the shades of more than 300 pixels, the largest area first.
func (r *rig) wantShades(want ...byte) {
	r.Helper()
	var got []byte
	for luma := range 256 {
		if luma != backgroundLuma && r.countPixels(byte(luma)) > 300 {
			got = append(got, byte(luma))
		}
	}
	slices.SortStableFunc(got, func(a, b byte) int { return r.countPixels(b)/1000 - r.countPixels(a)/1000 })
	if !bytes.Equal(got, want) {
		r.Errorf("at %v, the picture has the shades %v, want %v", time.Since(r.start), got, want)
	}
}

func (r *rig) listKeyFrames() (millis []int64) {
	for _, f := range r.out.filter(func(f Frame) bool { return f.Key }) {
		millis = append(millis, f.Time.Milliseconds())
	}
	return millis
}
