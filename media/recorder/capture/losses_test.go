package capture

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/frames/framestest"
)

func pass(seconds int) { time.Sleep(time.Duration(seconds) * time.Second) } // virtual time

// during restricts a stream to the seconds for which sends is true. Its sequence numbers have no gaps.
func during(s stream, sends func(second int) bool) stream {
	frame := s.Frame
	s.Frame = func(at time.Duration) []byte {
		if !sends(int(at / time.Second)) {
			return nil
		}
		return frame(at)
	}
	return s
}

func outside(from, to int) func(int) bool { return func(s int) bool { return s < from || s >= to } }

// changed replaces the frames of a stream from a second on.
func changed(s stream, from int, data []byte) stream {
	frame := s.Frame
	s.Frame = func(at time.Duration) []byte {
		if at >= time.Duration(from)*time.Second {
			return data
		}
		return frame(at)
	}
	return s
}

// wantLosses compares the losses with a pattern. Each reads "Ann video 10+20 cause", in whole seconds.
func wantLosses(t *testing.T, start time.Time, losses []recording.Loss, pattern string) {
	t.Helper()
	var lines []string
	for _, l := range losses {
		from, to := l.Start.Sub(start).Round(time.Second), l.End().Sub(start).Round(time.Second)
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s %.0f+%.0f %s %s", l.Name, l.Track, from.Seconds(), (to-from).Seconds(), l.Cause, l.Detail)))
	}
	if got := strings.Join(lines, "; "); !regexp.MustCompile("^" + strings.ReplaceAll(pattern, "+", `\+`) + "$").MatchString(got) {
		t.Errorf("the losses are %q, want %q", got, pattern)
	}
}

func readLosses(t *testing.T, opts *ComposeOptions, dirs ...string) []recording.Loss {
	t.Helper()
	losses, err := ReadLosses(opts, nil, dirs...)
	if err != nil {
		t.Fatal(err)
	}
	return losses
}

var (
	deltaVP8   = []byte{1, 2, 3, 4}
	damagedVP8 = []byte{0, 0, 0, 1, 2, 3, 4, 5, 6, 7}
)

// Each capture lasts for 40 s after its setup.
var lossCases = map[string]struct {
	setUp func(r *rig, ann *publisher)
	want  string
}{
	"no key frame": {func(_ *rig, p *publisher) {
		p.set(absent, live)
		p.Send(changed(p.FakeVP8(), 0, deltaVP8))
	}, "Ann video 0+40 no_key_frame"},
	"no parameter sets": {func(_ *rig, p *publisher) {
		p.set(absent, live)
		p.Send(changed(fakeH264(), 0, []byte{0, 0, 0, 1, 0x65, 0x88, 0x88, 0x88}))
	}, "Ann video 0+40 undecodable .*parameter set.*"},
	"damaged frames later": {func(_ *rig, p *publisher) {
		p.set(absent, live)
		p.Send(changed(p.FakeVP8(), 10, damagedVP8))
	}, "Ann video 10+30 undecodable damaged VP8 frame.*"},
	"a screen without a key frame after a loss": {func(_ *rig, p *publisher) {
		p.Kind = bridge.Screen
		p.set(absent, live)
		s := changed(p.FakeVP8(), 5, deltaVP8)
		s.Delay = func(at time.Duration) time.Duration {
			return -max(0, 1-(at-10*time.Second).Abs()/s.Interval)
		}
		p.Send(s)
	}, "Ann video 11+29 packet_loss"},
	"no packets":             {func(_ *rig, p *publisher) { p.set(live, live) }, "Ann audio 0+40 no_packets; Ann video 0+40 no_packets"},
	"a screen without image": {func(_ *rig, p *publisher) { p.Kind = bridge.Screen; p.set(live, live) }, "Ann video 0+40 no_packets"},
	"a camera stops": {func(_ *rig, p *publisher) {
		p.set(absent, live)
		p.Send(during(p.FakeVP8(), outside(10, 18)))
	}, "Ann video 10+8 no_packets"},
	"a microphone that sends silence stops": {func(_ *rig, p *publisher) {
		p.set(live, absent)
		p.Send(during(framestest.FakeOpus(), outside(10, 99)))
	}, "Ann audio 10+30 no_packets"},
	"an outage of audio": {func(_ *rig, p *publisher) {
		p.set(live, absent)
		s := markedOpus()
		s.Delay = func(at time.Duration) time.Duration { return -max(0, 1-(at-20*time.Second).Abs()/(5*time.Second)) }
		p.Send(s)
	}, "Ann audio 15+10 packet_loss"},
	"damaged audio": {func(_ *rig, p *publisher) {
		p.set(live, absent)
		p.Send(changed(framestest.FakeOpus(), 0, []byte{0x7b, 0}))
	}, "Ann audio 0+40 undecodable damaged Opus packet"},
	"audio with an invalid frame length": {func(_ *rig, p *publisher) {
		p.set(live, absent)
		p.Send(changed(framestest.FakeOpus(), 0, []byte{0x72, 200, 1, 2}))
	}, "Ann audio 0+40 undecodable.*"},
	"a caller talks without packets": {func(r *rig, p *publisher) {
		p.Intermittent = true
		p.set(live, absent)
		pass(10)
		r.ExpectAudio(p.Participant)
	}, "Ann audio 10+40 no_packets"},
	"encrypted": {func(_ *rig, p *publisher) { p.Encrypted = true; p.set(bridge.Muted, live) }, "Ann video 0+40 encrypted"},
	"until a pause": {func(r *rig, p *publisher) {
		p.set(absent, live)
		pass(12)
		r.SetPaused(true)
		p.set(absent, bridge.ForceMuted)
	}, "Ann video 0+12 no_packets"},

	"ordinary": {setUp: func(_ *rig, p *publisher) {
		p.set(live, live)
		s := p.FakeVP8()
		s.Delay = framestest.Retransmitted(0.05)
		p.Send(s)
		p.Send(framestest.FakeOpus())
	}},
	"muted": {setUp: func(_ *rig, p *publisher) {
		p.set(live, live)
		p.Send(during(p.FakeVP8(), outside(10, 30)))
		p.Send(during(framestest.FakeOpus(), outside(10, 30)))
		pass(10)
		p.set(bridge.Muted, bridge.Muted)
		pass(20)
		p.set(live, live)
	}},
	"short-lived": {setUp: func(r *rig, p *publisher) {
		p.set(live, live)
		pass(4)
		r.Remove(p.Publication)
	}},
	"DTX with updates": {setUp: func(_ *rig, p *publisher) {
		p.set(live, absent)
		s := framestest.FakeOpus()
		s.Interval = 400 * time.Millisecond
		p.Send(s)
	}},
	"DTX without updates": {setUp: func(r *rig, p *publisher) {
		p.set(live, absent)
		p.Send(during(markedOpus(), outside(20, 50)))
		pass(21)
		r.ExpectAudio(p.Participant) // a late event
	}},
	"more than a minute of speech with pauses": {setUp: func(_ *rig, p *publisher) {
		p.set(live, absent)
		p.Send(during(markedOpus(), func(s int) bool { return s%35 < 25 }))
		pass(70)
	}},
	"DTX since before the start": {setUp: func(_ *rig, p *publisher) {
		p.Send(during(markedOpus(), outside(2, 99)))
		pass(5)
		p.set(live, absent)
	}},
	"a silent telephone": {setUp: func(_ *rig, p *publisher) {
		p.Intermittent = true
		p.set(live, absent)
		p.Send(during(framestest.FakeOpus(), func(s int) bool { return s >= 10 && s < 20 }))
	}},
	"a static screen": {setUp: func(_ *rig, p *publisher) {
		p.Kind = bridge.Screen
		p.set(live, live)
		p.Send(during(p.FakeVP8(), func(s int) bool { return s < 5 || s == 30 }))
	}},
	"a screen with one frame": {setUp: func(_ *rig, p *publisher) {
		p.Kind = bridge.Screen
		p.set(absent, live)
		s := p.FakeVP8()
		s.Interval = time.Minute
		p.Send(s)
	}},
	"slides as a camera": {setUp: func(_ *rig, p *publisher) {
		p.set(absent, live)
		s := p.FakeVP8()
		s.Interval = 15 * time.Second
		p.Send(s)
	}},
	"a stall": {setUp: func(_ *rig, p *publisher) {
		p.set(live, live)
		for _, s := range []stream{p.FakeVP8(), framestest.FakeOpus()} {
			s.SendAt = func(at time.Duration) time.Duration {
				if at < 10*time.Second {
					return at
				}
				return max(at, 22*time.Second+(at-10*time.Second)/10)
			}
			p.Send(s)
		}
	}},
}

func TestLosses(t *testing.T) {
	for name, c := range lossCases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, createFile)
				warnings := r.countWarnings()
				c.setUp(r, r.newPublisher("Ann", bridge.Camera))
				pass(40)
				if n := warnings(); n != strings.Count(c.want, "Ann") {
					t.Errorf("%d warnings during the capture", n)
				}
				r.finish()
				wantLosses(t, r.start, readLosses(t, nil, r.dir), c.want)
			})
		})
	}
}

// countWarnings returns a function for the number of reports with IsFirst.
func (r *rig) countWarnings() func() int {
	n := 0
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changes = append(r.changes, func(s *session) {
		s.onLoss = func(l LossReport) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if l.IsFirst {
				n++
			}
		}
	})
	return func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		return n
	}
}

func TestLossSurvivesCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		r.publish("Ann", bridge.Camera, absent, live)
		pass(75)
		synctest.Wait()
		dir := filepath.Join(t.TempDir(), "copy")
		if err := os.CopyFS(dir, os.DirFS(r.dir)); err != nil {
			t.Fatal(err)
		}
		if _, err := Repair(dir); err != nil {
			t.Fatal(err)
		}
		wantLosses(t, r.start, readLosses(t, nil, dir), "Ann video 0+70 no_packets")
	})
}

func TestLossesOfPartsAreJoined(t *testing.T) {
	loss := Event{Type: EventLoss, Source: 1, Participant: bridge.NewParticipantID(), Name: "Ann", Track: "video", Cause: recording.NoKeyFrame}
	first, second := loss, loss
	first.Millis, first.Length, second.Length = 10_000, 50_000, 8000 // the first node hung
	wantLosses(t, testEpoch, readLosses(t, nil, writePart(t, 0, 60, first), writePart(t, 20, 30, second)), "Ann video 10+18 no_key_frame")
}

func TestLossesAreBounded(t *testing.T) {
	var events []Event
	for i := range int64(2 * recording.MaxLosses) {
		events = append(events, Event{Millis: i * 10_000, Type: EventLoss, Source: 1, Track: "audio", Length: 5000 + i, Cause: recording.NoPackets})
	}
	if losses := readLosses(t, nil, writePart(t, 0, 1, events...)); len(losses) != recording.MaxLosses || losses[0].Length != 5050*time.Millisecond {
		t.Errorf("%+v", losses)
	}
}

func TestCameraOutsideTheLayoutIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		ann := r.publish("Ann", bridge.Camera, absent, live)
		ann.Send(ann.FakeVP8())
		r.publish("Ben", bridge.Camera, absent, live)
		r.SetSpeaker(ann.Participant)
		pass(10)
		r.finish()
		wantLosses(t, r.start, readLosses(t, &ComposeOptions{Layout: Grid}, r.dir), "Ben video 0+10 no_packets")
		wantLosses(t, r.start, readLosses(t, &ComposeOptions{Layout: SingleSpeaker}, r.dir), "")
	})
}

func TestUnreadableFilesAreLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		for _, name := range []string{"Ann", "Ben", "Cem"} {
			r.publish(name, bridge.Camera, live, absent).Send(framestest.FakeOpus())
		}
		pass(10)
		r.finish()
		os.WriteFile(filepath.Join(r.dir, "source-1-1.ogg"), []byte("no Ogg"), 0o600)
		os.Remove(filepath.Join(r.dir, "source-2-1.ogg"))
		if err := Mix(t.Context(), MixOptions{}, r.dir); err != nil {
			t.Fatal(err)
		}
		wantLosses(t, r.start, readLosses(t, nil, r.dir), "Ann audio 0+10 unreadable source-1-1.ogg; Ben audio 0+10 unreadable source-2-1.ogg")
	})
}

func TestUndecodedVideoIsOmitted(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"rejected":     {`case "$*" in *source-1-1*) exit 1;; esac`, "video 0+90 unreadable source-1-1.webm"},
		"no frames":    {`case "$*" in *empty_output*) exit 1;; *source-1-1*) echo decoding >&2;; esac`, "video 0+90 unreadable source-1-1.webm"},
		"fewer frames": {`case "$*" in *source-1-1*) echo decoding >&2;; esac`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writePart(t, 0, 90)
			opts := ComposeOptions{FFmpeg: fakeFFmpeg(t, c.script+`; case "$*" in *pieces.txt*) [ -e ../failed ] || { touch ../failed; exit 1; };; esac; `+writeOutput)}
			if _, err := Compose(t.Context(), dir, filepath.Join(dir, "out.mp4"), opts); err == nil {
				t.Fatal("the first attempt has not failed")
			}
			result, err := Compose(t.Context(), dir, filepath.Join(dir, "out.mp4"), opts)
			if err != nil {
				t.Fatal(err)
			}
			wantLosses(t, testEpoch, result.Omitted, c.want)
		})
	}
}
