package source

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

func TestTelephonesAreHeard(t *testing.T) {
	for _, codec := range []string{"PCMU", "PCMA", "G722"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, nil)
			r.newPublisher().set(live, absent).Send(steadyTone(codec))
			r.run(2*time.Second, nil)
			if beeps, until := r.heard(); len(beeps) != 1 || (beeps[0]-defaultLatency).Abs() > tick || r.now()-until > tick {
				t.Errorf("%s is heard at %v until %v", codec, beeps, until)
			}
		})
	}
}

func TestWithdrawalDiscardsBufferedMedia(t *testing.T) {
	for name, withdraw := range map[string]func(*publisher){
		"Remove":     func(p *publisher) { p.r.Remove(p.ID) },
		"ForceMuted": func(p *publisher) { p.set(bridge.ForceMuted, bridge.ForceMuted) },
		"Absent":     func(p *publisher) { p.set(absent, absent) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, nil)
				p := r.showCamera().set(live, live)
				p.Send(steadyTone("PCMU"))
				r.run(2*time.Second, nil)
				withdraw(p)
				withdrawn := r.now()
				r.run(2*time.Second, func(now time.Duration) {
					if _, _, ok := p.look(); ok {
						t.Fatalf("an image at %v", now)
					}
				})
				if _, until := r.heard(); until > withdrawn || until < withdrawn-tick {
					t.Errorf("heard until %v; withdrawn at %v", until, withdrawn)
				}
				r.wantDecoders(1, 0)
				if n := p.Tracks[bridge.Audio].Receivers() + p.Tracks[bridge.Video].Receivers(); n != 0 {
					t.Errorf("%d subscriptions remain", n)
				}

				resumed := r.now()
				r.Show(p.set(live, live).ID, testBox)
				r.run(2*time.Second, func(time.Duration) {
					if _, sampled, ok := p.look(); ok && sampled < resumed {
						t.Fatalf("an image from %v; resumed at %v", sampled, resumed)
					}
				})
				r.run(tick, p.wantCurrent)
				if beeps, _ := r.heard(); len(beeps) != 2 || beeps[1] < resumed+defaultLatency {
					t.Errorf("heard from %v; resumed at %v", beeps, resumed)
				}
			})
		})
	}
}

func TestInferredMuteIsHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		p := r.newPublisher().set(live, absent)
		p.Send(steadyTone("PCMU"))
		r.run(time.Second, nil)
		p.set(bridge.Muted, absent)
		r.run(2*time.Second, nil)
		if beeps, until := r.heard(); len(beeps) != 1 || r.now()-until > tick {
			t.Errorf("heard at %v until %v", beeps, until)
		}
	})
}

func TestBacklogFromBeforeConsentIsNotHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stallFrom, consent, stallTo = 2 * time.Second, 4 * time.Second, 4200 * time.Millisecond
		r := newRig(t, nil)
		p, s, silence := r.newPublisher(), steadyTone("PCMU"), makeTone("PCMU", 0)
		secret := s.Frame(0)
		s.Frame = func(at time.Duration) []byte { return map[bool][]byte{true: secret, false: silence}[at < consent-tick] }
		s.SendAt = func(at time.Duration) time.Duration {
			return map[bool]time.Duration{true: at, false: max(at, stallTo)}[at < stallFrom]
		}
		p.Send(s)
		r.run(consent, nil)
		p.set(live, absent)
		r.run(5*time.Second, nil)
		if beeps, _ := r.heard(); len(beeps) > 0 {
			t.Errorf("heard at %v", beeps)
		}
	})
}

func TestExcludedSpeakersTakeNoVoice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, nil)
		var loud []*publisher
		for range 5 {
			loud = append(loud, r.newPublisher().set(live, absent))
		}
		quiet, s, tone := r.newPublisher().set(live, absent), steadyTone("PCMU"), makeTone("PCMU", 4000)
		s.Frame = func(time.Duration) []byte { return tone }
		quiet.Send(s)
		for _, p := range loud {
			p.Send(steadyTone("PCMU"))
		}
		r.run(3*time.Second, nil)
		for _, p := range loud {
			r.Remove(p.ID)
		}
		r.run(time.Second, func(now time.Duration) {
			if _, until := r.heard(); now-until > tick {
				t.Fatalf("silence from %v", until)
			}
		})
	})
}

// The room hears such a sender, although it is too late for lip sync.
func TestVerySlowAudioIsHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, nil), steadyTone("PCMU")
		s.Latency = defaultLatency + maxExtraLatency + 500*time.Millisecond
		r.newPublisher().set(live, absent).Send(s)
		r.run(s.Latency+4*time.Second, nil)
		if beeps, until := r.heard(); len(beeps) != 1 || r.now()-until > tick {
			t.Errorf("heard at %v until %v", beeps, until)
		}
	})
}

// The latency falls when a slow camera stops. The audio that waits must not alternate with the newer audio.
func TestShorterLatencySkipsAudio(t *testing.T) {
	for extra := time.Duration(0); extra < 20*time.Millisecond; extra += 7 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			const stop = 6 * time.Second
			r := newRig(t, nil)
			p := r.newPublisher().set(live, live)
			r.Show(p.ID, testBox)
			a, v, silence := steadyTone("PCMU"), p.FakeVP8(), makeTone("PCMU", 0)
			tone := a.Frame(0)
			a.Frame = func(at time.Duration) []byte { return map[bool][]byte{true: tone, false: silence}[at < stop-3*tick] }
			v.Latency = 2*time.Second + extra
			p.Send(a)
			p.Send(v)
			r.run(stop, nil)
			p.set(live, bridge.Muted)
			r.run(4*time.Second, nil)
			if _, until := r.heard(); until < stop || until > stop+defaultLatency+tick {
				t.Errorf("the older audio is heard until %v", until)
			}
		})
	}
}
