package media

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"
	"github.com/pion/webrtc/v4"
)

// silentFor is a candidate from which nothing has come for a time.
type silentFor struct {
	ice.Candidate
	time time.Duration
}

func (c silentFor) LastReceived() time.Time { return time.Now().Add(-c.time) }

// A client is followed early only to another port, and only if it nominates that.
func TestWhenAClientIsFollowed(t *testing.T) {
	const old, other = "192.0.2.1", "192.0.2.2"
	for _, tt := range []struct {
		address   string
		nominated bool
		after     time.Duration
	}{{old, true, nominatedAfter}, {old, false, movedAfter}, {other, true, movedAfter}} {
		synctest.Test(t, func(t *testing.T) {
			p := &peer{e: &shared{timebase: timebase{time.Now()}}, log: slog.New(slog.DiscardHandler)}
			p.roaming.chose(&webrtc.ICECandidatePair{
				Local: &webrtc.ICECandidate{Protocol: webrtc.ICEProtocolUDP}, Remote: &webrtc.ICECandidate{Address: old, Port: 1000},
			})
			from, err := ice.NewCandidateHost(&ice.CandidateHostConfig{Network: "udp", Address: tt.address, Port: 2000})
			if err != nil {
				t.Fatal(err)
			}
			request := stun.New()
			if tt.nominated {
				request.Add(stun.AttrUseCandidate, nil)
			}
			for silence, want := range map[time.Duration]bool{tt.after - 1: false, tt.after: true} {
				p.roaming.remote = silentFor{time: silence}
				if got := p.moved(request, nil, from, nil); got != want {
					t.Errorf("%+v: followed after %s: %t", tt, silence, got)
				}
			}
		})
	}
}
