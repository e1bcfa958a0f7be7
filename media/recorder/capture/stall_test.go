package capture

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
)

const (
	stallStart       = 3 * time.Second
	browserReportGap = 7500 * time.Millisecond // the longest, for audio
)

// markedOpus is packets that end with their time.
func markedOpus() stream {
	return stream{Codec: "opus", Interval: audioFrame, Frame: func(at time.Duration) []byte { return binary.BigEndian.AppendUint64([]byte{0x78}, uint64(at)) }}
}

// stall holds the packets from stallStart on, and then sends them at a multiple of their rate.
func stall(length, speed time.Duration) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration {
		if at < stallStart {
			return at
		}
		return stallStart + length + (at-stallStart)/speed
	}
}

// readMarked returns the packets of markedOpus in all files.
func readMarked(t *testing.T, dir string, x *Index) (found []block) {
	for _, f := range x.Files {
		err := readAll(filepath.Join(dir, f.Name), func(at time.Duration, packet []byte) {
			if packet[0] == 0x78 {
				found = append(found, block{at: f.Start + at, data: packet})
			}
		})
		if err != nil {
			t.Error(err)
		}
	}
	return found
}

// wantInPlace checks that at most 0.1 s of a stream is missing, and that the rest is at its time.
func wantInPlace(t *testing.T, blocks []block, interval, length time.Duration) {
	t.Helper()
	if lost := length - time.Duration(len(blocks))*interval; lost > 100*time.Millisecond {
		t.Errorf("%v are lost", lost)
	}
	for _, b := range blocks {
		if (b.at - b.sent()).Abs() > 25*time.Millisecond {
			t.Fatalf("the packet of %v is at %v", b.sent(), b.at)
		}
	}
}

func TestStallLosesNothing(t *testing.T) {
	for _, length := range []time.Duration{500 * time.Millisecond, 3 * time.Second, 10 * time.Second} {
		for i, speed := range []time.Duration{2, 2, 1000, 1000, 2} {
			reports := i%2 == 0
			t.Run(fmt.Sprintf("%v speed %d reports %t", length, speed, reports), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t, createFile)
					p := r.publish("Ann", bridge.Camera, live, live)
					for _, s := range []stream{p.FakeVP8(), markedOpus()} {
						s.SendAt, s.NoReports = stall(length, speed), !reports
						if i == 4 {
							s.ReportGap = browserReportGap
						}
						p.Send(s)
					}
					time.Sleep(2*stallStart + 2*length) // virtual time
					x := r.finish()
					_, video := readWebM(t, r.dir, x.Files[0])
					wantInPlace(t, readMarked(t, r.dir, x), audioFrame, x.Duration)
					wantInPlace(t, video, 40*time.Millisecond, x.Duration)
					if gaps := eventsOf(x, EventGap); len(gaps) > 0 {
						t.Errorf("gaps: %+v", gaps)
					}
				})
			})
		}
	}
}

// The room takes a stall for a mute, but only a real mute closes the gate.
func TestInferredAndRealMute(t *testing.T) {
	for gated, want := range map[bool]time.Duration{false: 12 * time.Second, true: 9 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			r, s := newRig(t, createFile), markedOpus()
			if !gated {
				s.SendAt = stall(3900*time.Millisecond, 1000)
			}
			p := r.publish("Ann", bridge.Camera, live, absent)
			p.Send(s)
			time.Sleep(4010 * time.Millisecond) // virtual time
			p.set(bridge.Muted, absent)
			p.Tracks[bridge.Audio].Gate(!gated, r.net.Now())
			time.Sleep(3 * time.Second) // virtual time
			p.set(live, absent)
			p.Tracks[bridge.Audio].Gate(true, r.net.Now())
			time.Sleep(5 * time.Second) // virtual time
			x := r.finish()
			found := readMarked(t, r.dir, x)
			wantInPlace(t, found, audioFrame, want)
			if gaps := eventsOf(x, EventGap); len(gaps) > 0 || len(found) > int(want/audioFrame)+2 {
				t.Errorf("gated %t: %d packets, gaps %+v", gated, len(found), gaps)
			}
		})
	}
}

func TestTimestampJumps(t *testing.T) {
	for _, jump := range []time.Duration{-time.Hour, -5 * time.Second, -500 * time.Millisecond, 5 * time.Second, time.Hour} {
		for _, reports := range []bool{false, true} {
			t.Run(fmt.Sprint(jump, reports), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r, s := newRig(t, createFile), markedOpus()
					s.NoReports = !reports
					s.Jump = func(at time.Duration) time.Duration { return jump * min(at/(3500*time.Millisecond), 1) }
					r.publish("Ann", bridge.Camera, live, absent).Send(s)
					time.Sleep(8 * time.Second) // virtual time
					wantInPlace(t, readMarked(t, r.dir, r.finish()), audioFrame, 8*time.Second)
				})
			})
		}
	}
}

// The timestamps stand still while a microphone delivers nothing.
func TestStalledMicrophone(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		starts                 []time.Duration
		length, end, reportGap time.Duration
		suspends               bool
	}{
		"short":             {starts: []time.Duration{s}, length: s / 2, end: 12 * s, reportGap: browserReportGap},
		"long":              {starts: []time.Duration{s}, length: 3 * s, end: 12 * s, reportGap: browserReportGap},
		"very long":         {starts: []time.Duration{3 * s}, length: 20 * s, end: 35 * s, reportGap: browserReportGap},
		"twice":             {starts: []time.Duration{s, 4 * s}, length: 2 * s, end: 12 * s, reportGap: browserReportGap},
		"before the end":    {starts: []time.Duration{s}, length: 3 * s, end: 5 * s, reportGap: browserReportGap},
		"no further report": {starts: []time.Duration{s}, length: s / 2, end: 20 * s, reportGap: time.Hour},
		"suspended":         {starts: []time.Duration{s}, length: 10 * s, end: 45 * s, reportGap: browserReportGap, suspends: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, mic := newRig(t, createFile), markedOpus()
				mic.ReportGap, mic.Suspends = c.reportGap, c.suspends
				mic.Jump = func(at time.Duration) (sum time.Duration) {
					for _, start := range c.starts {
						if at >= start+c.length {
							sum -= c.length
						}
					}
					return sum
				}
				mic.Frame = func(at time.Duration) []byte {
					if mic.Jump(at) != mic.Jump(at+c.length) {
						return nil
					}
					return markedOpus().Frame(at)
				}
				r.publish("Ann", bridge.Camera, live, absent).Send(mic)
				time.Sleep(c.end) // virtual time
				wantInPlace(t, readMarked(t, r.dir, r.finish()), audioFrame, c.end+mic.Jump(c.end))
			})
		})
	}
}

func TestSlowerRouteMovesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), markedOpus()
		s.SendAt, s.ReportGap = stall(time.Second, 1), browserReportGap
		r.publish("Ann", bridge.Camera, live, absent).Send(s)
		time.Sleep(20 * time.Second) // virtual time
		wantInPlace(t, readMarked(t, r.dir, r.finish()), audioFrame, 19*time.Second)
	})
}

// A program may stamp its frames for 30 fps, and send only 25.
func TestSlowTimestamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		p := r.publish("Ann", bridge.Camera, absent, live)
		s := p.FakeVP8()
		s.Drift = -1.0 / 6
		p.Send(s)
		time.Sleep(30 * time.Second) // virtual time
		_, video := readWebM(t, r.dir, r.finish().Files[0])
		for _, b := range video {
			if (b.at - b.sent()).Abs() > 2*frames.MaxStep {
				t.Fatalf("the frame of %v is at %v", b.sent(), b.at)
			}
		}
	})
}

func TestLatePacketsFromExcludedTime(t *testing.T) {
	for name, before := range map[string]bridge.TrackState{"pause": muted, "no consent": absent} {
		for _, reports := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", reports), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r, s := newRig(t, createFile), markedOpus()
					s.SendAt, s.NoReports = stall(3*time.Second, 2), !reports
					p := r.publish("Ann", bridge.Camera, live, absent)
					p.Send(s)
					for _, state := range []bridge.TrackState{before, live, live, live} {
						time.Sleep(2500 * time.Millisecond) // virtual time
						p.set(state, absent)
					}
					found := readMarked(t, r.dir, r.finish())
					wantInPlace(t, found, audioFrame, 7500*time.Millisecond)
					for _, b := range found {
						if ms := b.sent().Milliseconds(); ms > 2500 && ms < 4980 {
							t.Fatalf("the audio of %v was captured", b.sent())
						}
					}
				})
			})
		}
	}
}

func TestMissingAudioIsAGap(t *testing.T) {
	during := func(at time.Duration) bool { return at >= stallStart && at < 2*stallStart }
	lost, late, silent := markedOpus(), markedOpus(), markedOpus()
	lost.Delay = func(at time.Duration) time.Duration { return map[bool]time.Duration{true: -1}[during(at)] }
	late.SendAt = stall(frames.MaxLate+delay+stallStart, 1000)
	silent.Frame = func(at time.Duration) []byte { return map[bool][]byte{false: lost.Frame(at)}[during(at)] }
	for name, s := range map[string]stream{"lost": lost, "too late": late, "DTX": silent} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, createFile)
				r.publish("Ann", bridge.Camera, live, absent).Send(s)
				time.Sleep(30 * time.Second) // virtual time
				wantInPlace(t, readMarked(t, r.dir, r.finish()), audioFrame, 27*time.Second)
				l, _ := ReadTimeline(r.dir)
				got, want := "", "audio from 3s for 3s"
				for _, g := range l.Gaps {
					got += fmt.Sprintf("%s from %v for %v", g.Track, g.Start.Sub(r.start), g.Length.Round(time.Second/2))
				}
				if name == "DTX" {
					want = ""
				}
				if got != want {
					t.Errorf("gaps %q, want %q", got, want)
				}
			})
		})
	}
}

func TestAudioIsReadFromEachContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		ann, ben := r.publish("Ann", bridge.Camera, live, live), r.publish("Ben", bridge.Camera, live, live)
		ann.Send(ann.FakeVP8())
		ben.Send(fakeH264())
		for _, p := range []*publisher{ann, ben, r.publish("Cem", bridge.Camera, live, absent)} {
			p.Send(markedOpus())
		}
		time.Sleep(3 * time.Second) // virtual time
		x := r.finish()
		wantInPlace(t, readMarked(t, r.dir, x), audioFrame, 3*x.Duration)
		for _, f := range x.Files {
			os.Truncate(filepath.Join(r.dir, f.Name), f.Size*3/4)
		}
		result, err := Compose(t.Context(), r.dir, filepath.Join(r.dir, "out.ogg"), ComposeOptions{Format: Ogg})
		if err != nil || result.Duration != x.Duration || len(result.Warnings) != 1 || len(result.Timeline.Gaps) != 1 {
			t.Errorf("with damaged files: %+v, %v", result, err)
		}
	})
}
