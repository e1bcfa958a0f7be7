package mix

import (
	"math"
	"slices"
	"testing"
	"time"
)

// quietest returns the lowest level of the frames from the given one on.
func quietest(s *sink, from int) (level uint8) {
	for _, f := range s.frames[from:] {
		level = max(level, f.Level)
	}
	return level
}

func TestReorderedAndDuplicatePackets(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		ordered, shuffled := m.AddInput(), m.AddInput()
		want, got := listen(t, m, PCM, false), listen(t, m, PCM, false)
		want.SetAudible(ordered, true)
		got.SetAudible(shuffled, true)
		src := newSender(t, Opus, tone(440, 0.2))
		var held Packet
		play(m, 40, func(i int) {
			p := src.next()
			ordered.Write(p)
			if i%4 == 2 {
				held = p
				return
			}
			shuffled.Write(p)
			shuffled.Write(held) // at first late, then a duplicate
			shuffled.Write(p)
		})
		if !slices.Equal(got.pcm, want.pcm) || got.amplitude(440) < 0.1 {
			t.Errorf("reordering changed the audio: %+v", m.Stats())
		}
	})
}

func TestLossIsConcealed(t *testing.T) {
	for _, c := range []Codec{Opus, PCMA} {
		withMixer(t, Config{}, func(t *testing.T, m *Mixer) {
			s, in, src := listen(t, m, PCM, true), m.AddInput(), newSender(t, c, tone(200, 0.2))
			play(m, 55, func(i int) {
				if p := src.next(); i%10 != 9 {
					in.Write(p)
				}
			})
			if level, st := quietest(s, 6), m.Stats(); level > 26 || st.Concealed != 5 {
				t.Errorf("codec %d: quietest frame at -%d dBov, %+v", c, level, st)
			}
			play(m, 10, func(int) {})
			if level := s.frames[len(s.frames)-1].Level; level != silentLevel {
				t.Errorf("codec %d: concealment goes on at -%d dBov", c, level)
			}
		})
	}
}

func TestLossIsRepairedByFEC(t *testing.T) {
	sweep := func(at float64) float64 { return 0.3 * math.Sin(2*math.Pi*(150+400*at)*at) * math.Sin(20*at) }
	distortion := func(fec bool) (sum float64) {
		withMixer(t, Config{}, func(t *testing.T, m *Mixer) {
			whole, lossy, src := m.AddInput(), m.AddInput(), newSender(t, Opus, sweep)
			want, got := listen(t, m, PCM, false), listen(t, m, PCM, false)
			want.SetAudible(whole, true)
			got.SetAudible(lossy, true)
			e := src.encoder.(opusEncoder).e
			e.SetFEC(fec)
			if err := e.SetPacketLoss(20); err != nil {
				t.Fatal(err)
			}
			play(m, 50, func(i int) {
				p := src.next()
				if whole.Write(p); i%7 != 6 {
					lossy.Write(p)
				}
			})
			for i, v := range want.pcm {
				sum += math.Pow(float64(v-got.pcm[i]), 2)
			}
		})
		return sum
	}
	if with, without := distortion(true), distortion(false); with > without/2 {
		t.Errorf("the distortion is %.1f with FEC and %.1f without", with, without)
	}
}

func TestDTXIsSilentAndKeepsTime(t *testing.T) {
	withMixer(t, Config{}, func(t *testing.T, m *Mixer) {
		s, in, src := listen(t, m, PCM, true), m.AddInput(), newSender(t, Opus, tone(440, 0.3))
		play(m, 50, func(i int) {
			if p := src.next(); i < 10 || i >= 30 {
				in.Write(p)
			} else {
				src.seq--
			}
		})
		m.Close()
		onsets := s.onsets()
		if len(onsets) != 2 {
			t.Fatalf("onsets %v, %+v", onsets, m.Stats())
		}
		if d := onsets[1].Sub(onsets[0]); (d - 600*time.Millisecond).Abs() > 25*time.Millisecond {
			t.Errorf("audio resumes after %v", d)
		}
	})
}

// beeps is silent except for the first 40 ms of each second.
func beeps(at float64) float64 {
	if math.Mod(at, 1) < 0.04 {
		return tone(1000, 0.5)(at)
	}
	return 0
}

func TestJitterBufferAdapts(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		s, in, src, start := listen(t, m, PCM, true), m.AddInput(), newSender(t, PCMU, beeps), time.Now()
		var queue []Packet
		var late uint64
		play(m, 800, func(i int) {
			// From 2 to 7 s, packets arrive in bursts every 160 ms.
			if queue = append(queue, src.next()); i < 100 || i > 350 || i%8 == 0 {
				for _, p := range queue {
					in.Write(p)
				}
				queue = nil
			}
			if i == 125 {
				late = m.Stats().Late
			}
		})
		onsets := s.onsets()
		if len(onsets) != 16 || m.Stats().Late != late {
			t.Fatalf("%d beeps; %d late packets, then %+v", len(onsets), late, m.Stats())
		}
		for second, want := range map[int]time.Duration{1: 60, 6: 160, 15: 60} {
			got := onsets[second].Sub(start.Add(time.Duration(second) * time.Second))
			if (got - want*time.Millisecond).Abs() > 11*time.Millisecond {
				t.Errorf("the buffer is %v at %d s; want %d ms", got, second, want)
			}
		}
	})
}

func TestPacketDurations(t *testing.T) {
	for _, c := range []struct {
		codec Codec
		ms    int
	}{{PCMU, 10}, {PCMU, 30}, {PCMA, 150}, {Opus, 10}, {Opus, 60}} {
		withMixer(t, Config{}, func(t *testing.T, m *Mixer) {
			s, in, src := listen(t, m, PCM, true), m.AddInput(), newSender(t, c.codec, tone(440, 0.2))
			src.samples, src.noLevel = src.rate*c.ms/1000, true
			if e, ok := src.encoder.(opusEncoder); ok {
				if err := e.e.SetFrameSize(src.samples); err != nil {
					t.Fatal(err)
				}
			}
			for range 600 / c.ms {
				in.Write(src.next())
				time.Sleep(time.Duration(c.ms) * time.Millisecond) // virtual time
			}
			if st := m.Stats(); st.Concealed+st.Late+st.Invalid != 0 || quietest(s, 6) > 19 || s.amplitude(440) < 0.17 {
				t.Errorf("%+v: amplitude %.2f, %+v", c, s.amplitude(440), st)
			}
		})
	}
}

func TestTimelineChanges(t *testing.T) {
	for name, change := range map[string]func(i int, p *Packet){
		"forward":  func(_ int, p *Packet) { p.Timestamp += 1 << 30 },
		"backward": func(_ int, p *Packet) { p.Timestamp -= 1 << 30 },
		"slower":   func(_ int, p *Packet) { p.Timestamp -= 4000 },
		"one wild packet": func(i int, p *Packet) {
			if i == 20 {
				p.Timestamp += 1 << 20
			}
		},
		"codec": func(_ int, p *Packet) { p.Codec, p.Timestamp = PCMA, p.Timestamp+12345 },
	} {
		withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
			s, in, src := listen(t, m, PCM, true), m.AddInput(), newSender(t, PCMU, tone(440, 0.2))
			play(m, 75, func(i int) {
				p := src.next()
				if i >= 20 {
					change(i, &p)
				}
				in.Write(p)
			})
			if level := quietest(s, len(s.frames)-10); level > 30 {
				t.Errorf("%s: the input stays at -%d dBov; %+v", name, level, m.Stats())
			}
		})
	}
}

func TestClosedInputPlaysOut(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		s := listen(t, m, PCM, false)
		in, write := addTone(t, m, PCMU, 440, 0.2)
		s.SetAudible(in, true)
		play(m, 20, func(int) { write() })
		in.Close()
		play(m, 2, func(int) {})
		s.expect(t, []float64{440}, 440)
		play(m, 5, func(int) {})
		s.SetAudible(in, true)
		if st := m.Stats(); st.Inputs != 0 || len(s.exceptions) != 0 {
			t.Errorf("the input remains: %+v", st)
		}
	})
}
