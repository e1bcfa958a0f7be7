package source

import (
	"bytes"
	"errors"
	"image"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/h264/h264test"
)

func TestOnlyShownVideoIsDecoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.newPublisher().set(absent, live)
		p.Send(p.FakeVP8())
		r.run(time.Second, nil)
		r.wantDecoders(0, 0)
		r.Show(p.ID, testBox)
		r.run(2*time.Second, nil)
		r.run(time.Second, p.wantCurrent)
		r.Show(p.ID, image.Point{})
		r.run(2*tick, nil)
		r.wantDecoders(1, 0)
		if _, _, ok := p.look(); ok || p.Tracks[bridge.Video].Receivers() != 0 {
			t.Error("a hidden video has an image or a subscription")
		}
	})
}

func TestCachedVideoIsNotShown(t *testing.T) {
	for name, c := range map[string]struct {
		age      time.Duration // of the cached key frame at the consent
		isStatic bool          // it sends only key frames, on request
		keys     int64
	}{
		"old":           {time.Second, false, 2},
		"recent":        {3 * tick, false, 1},
		"static screen": {3 * tick, true, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, nil)
				p := r.newPublisher()
				s, keys := countKeyFrames(p.FakeVP8())
				frame := s.Frame
				s.Frame = func(at time.Duration) []byte {
					if data := frame(at); data[0] == 0 || !c.isStatic {
						return data
					}
					return nil
				}
				p.Send(s)
				r.run(c.age, nil)
				consent := r.now()
				r.Show(p.set(absent, live).ID, testBox)
				r.run(3*time.Second, func(time.Duration) {
					if _, sampled, ok := p.look(); ok && sampled < consent {
						t.Fatalf("an image from %v, before the consent at %v", sampled, consent)
					}
				})
				if _, _, ok := p.look(); !ok || keys.Load() != c.keys {
					t.Errorf("%d key frames; has an image: %v", keys.Load(), ok)
				}
			})
		})
	}
}

func TestNewBoxStartsSuccessorWithoutGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.showCamera()
		r.run(2*time.Second, nil)
		r.Show(p.ID, image.Pt(testBox.X, 100)) // the image keeps its size
		r.run(time.Second, p.wantCurrent)
		r.wantDecoders(1, 1)
		r.Show(p.ID, image.Pt(65, 101))
		r.run(time.Second, p.wantCurrent)
		r.wantDecoders(2, 1)
		if size, _, _ := p.look(); size != image.Pt(64, 36) {
			t.Errorf("size %v", size)
		}
		r.run(10*time.Second, func(now time.Duration) {
			r.Show(p.ID, testBox.Mul(1+int(now/tick%7)))
			p.wantCurrent(now)
		})
		if all, running := r.listDecoders(); len(all) > 13 || running > 2 {
			t.Errorf("a changing box started %d decoders, of which %d run", len(all), running)
		}
	})
}

func TestNewResolution(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.newPublisher().set(absent, live)
		r.Show(p.ID, image.Pt(64, 64))
		s := p.FakeVP8()
		frame := s.Frame
		s.Frame = func(at time.Duration) []byte {
			if at%(2*time.Second) == 0 {
				p.WantKey.Store(true)
			}
			data := frame(at)
			if data[0] == 0 {
				copy(data[6:], [][]byte{{64, 1, 180, 0}, {170, 1, 240, 0}, {180, 0, 64, 1}}[min(at/(2*time.Second), 2)])
			}
			return data
		}
		p.Send(s)
		r.run(time.Second, nil)
		r.run(2800*time.Millisecond, p.wantCurrent)
		r.wantDecoders(1, 1) // 320x180 and 426x240
		r.run(time.Second, p.wantCurrent)
		r.wantDecoders(2, 1)
		if size, _, _ := p.look(); size != image.Pt(36, 64) {
			t.Errorf("size %v", size)
		}
	})
}

func TestNewCodec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.newPublisher().set(absent, live)
		r.Show(p.ID, testBox)
		stop := p.Send(p.FakeVP8())
		r.run(2*time.Second, nil)
		stop()
		s := h264test.Synthesize(1, h264test.Structure{Sequence: h264test.Sequence{References: 1}, Frames: 100, KeyInterval: 10, Slices: 1, Recovery: -1})
		s.Frames = s.Frames[55:]
		r.net.Go(func() { p.SendH264(s, true) })
		r.run(2*time.Second, nil)
		fed, _ := r.wantDecoders(2, 1)[1].input()
		if len(fed) < 10 || !bytes.HasPrefix(fed[0], []byte{0, 0, 0, 1}) {
			t.Errorf("the successor got %x", fed)
		}
	})
}

func TestSurplusFramesAreOnlyDecoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.newPublisher().set(absent, live)
		r.Show(p.ID, testBox)
		s := p.FakeVP8()
		s.Interval = tick / 2
		p.Send(s)
		r.run(4*time.Second+defaultLatency, nil)
		if fed, kept := r.wantDecoders(1, 1)[0].input(); len(fed) < 195 || kept > 103 {
			t.Errorf("%d frames and %d images", len(fed), kept)
		}
	})
}

func TestOnlyTopSpatialLayerIsShown(t *testing.T) {
	d := &decoder{}
	d.addFrame(&frames.Frame{Codec: frames.VP9, Data: []byte("lowupper+index"), Layers: []uint32{3, 5}, At: time.Millisecond}, true)
	if want := appendIVFFrame(appendIVFFrame(nil, frames.VP9, []byte("low"), 3), frames.VP9, []byte("upper"), 2); !bytes.Equal(d.unwritten, want) {
		t.Errorf("got %q", d.unwritten)
	}
}

func TestUnrepairedLossSkipsToKeyFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lost = 2 * time.Second
		r := newRig(t, nil)
		p := r.newPublisher().set(absent, live)
		r.Show(p.ID, testBox)
		s := p.FakeVP8()
		s.Delay = func(at time.Duration) time.Duration { return map[bool]time.Duration{true: -1}[at == lost] }
		p.Send(s)
		r.run(lost+1300*time.Millisecond, nil)
		r.run(time.Second, p.wantCurrent)
		fed, _ := r.wantDecoders(1, 1)[0].input()
		if next := fed[lost/tick]; next[0] != 0 || r.Stats().Gaps != 1 {
			t.Errorf("the frame after the loss starts with %x; %+v", next[:3], r.Stats())
		}
	})
}

func TestFailedDecoderIsRestarted(t *testing.T) {
	for name, c := range map[string]struct {
		fail     func(*fakeDecoder)
		recovery time.Duration
	}{
		"dead":   {func(d *fakeDecoder) { d.stop() }, time.Second},
		"silent": {func(d *fakeDecoder) { d.setCost(time.Hour) }, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, nil)
				p, other := r.showCamera(), r.newPublisher().set(absent, live)
				r.run(time.Second, nil)
				r.Show(other.ID, testBox)
				other.Send(other.FakeVP8())
				r.run(time.Second, nil)
				c.fail(r.wantDecoders(2, 2)[0])
				r.run(c.recovery, func(now time.Duration) {
					other.wantCurrent(now)
					if _, _, ok := p.look(); !ok {
						t.Fatal("the last image is gone")
					}
				})
				r.run(time.Second, p.wantCurrent)
				if r.wantDecoders(3, 2); r.Stats().Failures != 1 {
					t.Errorf("%+v", r.Stats())
				}
			})
		})
	}
}

func TestRestartsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.setPrepare(func(*fakeDecoder) error { return errors.New("out of memory") })
		p := r.showCamera()
		r.run(2*time.Minute, nil)
		if all, _ := r.listDecoders(); len(all) < 5 || len(all) > 10 {
			t.Errorf("%d starts", len(all))
		}
		r.setPrepare(nil)
		r.run(maxBackoff+time.Second, nil)
		r.run(time.Second, p.wantCurrent)
	})
}

func TestSlowDecoderSkipsToKeyFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.showCamera()
		r.run(time.Second, nil)
		d := r.wantDecoders(1, 1)[0]
		d.setCost(2 * tick)
		r.run(20*time.Second, func(now time.Duration) {
			if _, sampled, _ := p.look(); now-sampled > defaultLatency+2500*time.Millisecond {
				t.Fatalf("at %v, the image is from %v", now, sampled)
			}
		})
		d.setCost(0)
		r.run(2*time.Second, nil)
		r.run(time.Second, p.wantCurrent)
		r.wantDecoders(1, 1)
		if r.Stats().Skips == 0 {
			t.Error("no skip was counted")
		}
	})
}

// A starved decoder is not restarted, causes no key frames while it waits, and does not present its backlog afterwards.
func TestStarvedDecoder(t *testing.T) {
	const starvation = 30 * time.Second
	for name, atStart := range map[string]bool{"at its start": true, "later": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, nil)
				r.setPrepare(func(d *fakeDecoder) error {
					if d.setCost(tick / 2); atStart {
						d.starve(starvation)
					}
					return nil
				})
				p, keys := r.showCountedCamera()
				r.run(3*time.Second, nil)
				if !atStart {
					r.wantDecoders(1, 1)[0].starve(starvation - 3*time.Second)
				}
				before := keys.Load()
				r.run(starvation, nil)
				r.run(time.Second, p.wantCurrent)
				if fed, _ := r.wantDecoders(1, 1)[0].input(); keys.Load()-before != 1 || len(fed) > 200 {
					t.Errorf("%d key frames were requested, and %d frames decoded", keys.Load()-before, len(fed))
				}
			})
		})
	}
}

// The picture's own degradation changes the boxes.
func TestStarvedDecoderGetsNoSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p, keys := r.showCountedCamera()
		r.run(3*time.Second, nil)
		r.wantDecoders(1, 1)[0].starve(10 * time.Second)
		r.run(2*time.Second, nil)
		before := keys.Load()
		r.Show(p.ID, testBox.Mul(2))
		r.run(4*time.Second, nil)
		p.WantKey.Store(true) // for another subscriber
		r.run(3*time.Second, nil)
		r.wantDecoders(1, 1)
		r.run(3*time.Second, nil)
		r.run(time.Second, p.wantCurrent)
		if r.wantDecoders(2, 1); keys.Load()-before != 2 {
			t.Errorf("%d key frames", keys.Load()-before)
		}
	})
}

// Some encoders send no key frame on request, so a needless skip would freeze them for seconds.
func TestDecoderCatchesUpAfterSlowStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.setPrepare(func(d *fakeDecoder) error {
			d.setCost(tick / 5)
			d.starve(2 * time.Second)
			return nil
		})
		p, keys := r.showCountedCamera()
		r.run(3*time.Second, nil)
		r.run(2*time.Second, p.wantCurrent)
		if r.Stats() != (Stats{}) || keys.Load() > 2 {
			t.Errorf("%d key frames; %+v", keys.Load(), r.Stats())
		}
	})
}

func TestStaticScreenKeepsItsDecoder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.newPublisher().set(absent, live)
		r.Show(p.ID, testBox)
		s := p.FakeVP8()
		s.Interval = 10 * time.Second
		p.Send(s)
		r.run(time.Minute+time.Second, nil)
		if _, sampled, _ := p.look(); sampled != time.Minute || r.Stats() != (Stats{}) {
			t.Errorf("the image is from %v; %+v", sampled, r.Stats())
		}
		r.wantDecoders(1, 1)
	})
}

// A decoder that reorders two frames outputs the frame of a tick only if it has got two later ones.
func TestBFramesAreFedAhead(t *testing.T) {
	v := &video{reordering: 2}
	for _, n := range []time.Duration{0, 4, 2, 1, 3, 8, 6, 5, 7, 12, 10, 9, 11} {
		v.queue = append(v.queue, queuedFrame{due: n * tick})
	}
	var counts []int
	for n := range time.Duration(9) {
		due := v.countDue(n * tick)
		counts, v.queue = append(counts, due), v.queue[due:]
	}
	if !slices.Equal(counts, []int{3, 1, 1, 1, 1, 1, 1, 1, 1}) {
		t.Errorf("frames for each tick: %v", counts)
	}
}

func TestCloseStopsEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.showCamera()
		r.run(2*time.Second, nil)
		r.Show(p.ID, testBox.Mul(2))
		r.run(4*tick, nil)
		r.wantDecoders(2, 2)[0].setCost(time.Hour)
		r.run(2*tick, nil)
		before := r.now()
		r.Close()
		r.wantDecoders(2, 0)
		if err := r.Set(p.Publication); r.now() != before || bridge.CodeOf(err) != bridge.Closed {
			t.Errorf("Close took %v; Set: %v", r.now()-before, err)
		}
	})
}
