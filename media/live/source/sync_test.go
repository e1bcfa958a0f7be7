package source

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/media/frames/framestest"
)

const maxSyncError = 80 * time.Millisecond

func TestLipSync(t *testing.T) {
	type stream = framestest.Stream
	lossy := func(a, v *stream) { a.Delay, v.Delay = framestest.Retransmitted(0.05), framestest.Retransmitted(0.05) }
	usual, long := 2*time.Minute, time.Hour
	if testing.Short() {
		usual, long = 30*time.Second, 3*time.Minute // the drift still exceeds maxSyncError
	}
	for name, c := range map[string]struct {
		length   time.Duration
		separate bool // audio and video are two publications with their own connections
		change   func(a, v *stream)
	}{
		"a long time with drift and loss": {length: long, change: func(a, v *stream) {
			lossy(a, v)
			a.Drift, v.Drift, v.Latency = 300e-6, -300e-6, 120*time.Millisecond
			frame := a.Frame // only the beeps are sent, because resampling an hour takes seconds
			a.Frame = func(at time.Duration) []byte {
				return map[bool][]byte{true: frame(at)}[(at+100*time.Millisecond)%beepPeriod < 200*time.Millisecond]
			}
		}},
		"lost audio": {change: func(a, _ *stream) {
			repair := framestest.Retransmitted(0.05)
			a.Delay = func(at time.Duration) time.Duration { return -repair(at) }
		}},
		"slow audio clock": {change: func(a, v *stream) { a.Drift, v.Drift = -3e-3, 3e-3 }},
		"no sender reports": {change: func(a, v *stream) {
			lossy(a, v)
			a.NoReports, v.NoReports, a.Drift, v.Drift = true, true, 2e-3, -2e-3
		}},
		"separate publications": {separate: true, change: func(a, v *stream) {
			lossy(a, v)
			a.Drift, v.Latency = 2e-3, 100*time.Millisecond
		}},
		"slow video encoder": {separate: true, change: func(_, v *stream) { v.Latency = 900 * time.Millisecond }},
		"slow audio":         {change: func(a, _ *stream) { a.Latency = 700 * time.Millisecond }},
		"60 frames a second": {change: func(_, v *stream) { v.Interval = time.Second / 60 }},
		"15 frames a second": {change: func(_, v *stream) { v.Interval = time.Second / 15 }},
		"stall": {change: func(a, v *stream) {
			a.SendAt = func(at time.Duration) time.Duration {
				if at > time.Second {
					return max(at, 4*time.Second+at/100)
				}
				return at
			}
			v.SendAt = a.SendAt
		}},
		"timestamps that jump": {change: func(a, _ *stream) {
			a.Jump = func(at time.Duration) time.Duration { return -min(at/(2500*time.Millisecond), 1) * 3 * time.Second }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, nil)
				camera := r.newPublisher()
				microphone := camera
				if c.separate {
					microphone = r.newPublisher()
					microphone.Participant = camera.Participant
				}
				camera.set(absent, live)
				microphone.set(live, microphone.Video)
				r.Show(camera.ID, testBox)
				a, v := beeping(), camera.FakeVP8()
				c.change(&a, &v)
				microphone.Send(a)
				camera.Send(v)
				measureSync(r, camera, cmp.Or(c.length, usual))
			})
		})
	}
}

// measureSync compares the age of each image with that of the latest beep, after a time to settle.
func measureSync(r *rig, camera *publisher, length time.Duration) {
	const settling = 9 * time.Second
	r.run(settling, nil)
	var ages []time.Duration
	r.run(length, func(now time.Duration) {
		_, sampled, _ := camera.look()
		ages = append(ages, now-sampled)
	})
	beeps, _ := r.heard()
	var least, most time.Duration
	for i, age := range ages {
		now := settling + time.Duration(i)*tick
		for len(beeps) > 1 && beeps[1] <= now {
			beeps = beeps[1:]
		}
		if len(beeps) == 0 || now-beeps[0] > beepPeriod+maxSyncError {
			r.t.Fatalf("a beep is missing before %v", now)
		}
		offset := age - beeps[0]%beepPeriod
		if least, most = min(least, offset), max(most, offset); offset.Abs() > maxSyncError {
			r.t.Fatalf("at %v, the video is %v later than the audio; its last ages are %v", now, offset, ages[max(i-5, 0):i+1])
		}
	}
	r.t.Logf("the video is %v to %v later than the audio", least, most)
	r.wantDecoders(1, 1)
}
