//go:build !race

package media

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestSpeakerCatchesUpOnALongerRoute(t *testing.T) {
	for seed := range uint64(6) {
		simulate(t, func(s *simulation) {
			s.random = rand.New(rand.NewPCG(seed, 2))
			s.addCamera(browserSender(700e3, false)).talks = true
			s.addCamera(browserSender(700e3, false))
			v := s.addViewer(simLine{rate: 1400e3, roundTrip: 40 * time.Millisecond, bundles: seed%2 == 0})
			s.run(15 * time.Second)
			v.longerRoute = planDetour
			s.run(5 * time.Second)
			var most time.Duration
			v.connections[0].onFrame = func(f simFrame) { most = max(most, time.Duration(f.at-f.stamp)) }
			s.run(20 * time.Second)
			if lag := most - v.roundTrip/2 - planDetour; lag > 200*time.Millisecond || most == 0 {
				s.Errorf("seed %d: the speaker is up to %s behind the voice", seed, lag)
			}
		})
	}
}

func TestMemoryReturnsAfterCongestion(t *testing.T) {
	for _, bitrate := range []float64{300e3, 900e3, 2400e3} {
		simulate(t, func(s *simulation) {
			for range 3 {
				s.addCamera(browserSender(bitrate, false))
			}
			s.addViewer(simLine{})
			v := s.addViewer(simLine{})
			s.run(20 * time.Second)
			before := s.cameras[0].heldBytes()
			v.rate = 0.7 * 3 * bitrate
			s.run(5 * time.Second)
			if v.connections[0].flow.viewer.readLine(s.engine.now()).Estimate == 0 {
				s.Fatal("the line was not congested")
			}
			v.rate = 0
			s.run(30 * time.Second)
			for _, c := range s.cameras {
				if after := c.heldBytes(); float64(after) > 1.2*float64(before) {
					s.Errorf("a camera of %.0f bit/s holds %d bytes, and held %d before", bitrate, after, before)
				}
			}
		})
	}
}

func TestScoreNoticesWrongTimestamps(t *testing.T) {
	const frameTime = int64(time.Second / simFPS)
	for _, offset := range []time.Duration{0, 600 * time.Millisecond, 5 * time.Second, -time.Second} {
		tile := &scoredTile{meeting: &scoredMeeting{}}
		for at := frameTime; at < 20e9; at += frameTime {
			tile.show(simFrame{at: at, stamp: at, claimed: at + int64(offset)})
		}
		lags, stands := tile.laggingPart(10e9, 15e9, maxVoiceLag) > 0.9, tile.standstill(10e9, 15e9) > 0.9
		delaysAudio := tile.syncDelays()[15] > 250*time.Millisecond
		if lags != (offset == 600*time.Millisecond) || stands != (offset == 5*time.Second) || delaysAudio != (offset < 0) {
			t.Errorf("timestamps that are off by %s: lag %t, standstill %t, delayed audio %t", offset, lags, stands, delaysAudio)
		}
	}
}
