package media

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"dragoman/media/port"
)

const oldAddress, otherAddress = "192.0.2.1", "192.0.2.2"

// roamingPeer is a peer whose ICE has chosen a path some time ago, and has received nothing since.
func roamingPeer(ago time.Duration) *peer {
	p := &peer{engine: &shared{port: &port.Port{}, timebase: timebase{time.Now().Add(-time.Hour)}}, log: slog.New(slog.DiscardHandler)}
	p.roaming.setLocalUfrag("first")
	was, _ := ice.NewCandidateHost(&ice.CandidateHostConfig{Network: "udp", Address: oldAddress, Port: 1000})
	p.roaming.setSelectedPair(was, was, p.engine.now()-int64(ago))
	return p
}

func candidateAt(t *testing.T, address string) ice.Candidate {
	t.Helper()
	c, err := ice.NewCandidateHost(&ice.CandidateHostConfig{Network: "udp", Address: address, Port: 2000})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The shorter timeout applies only to a nominated pair on the same IP address.
func TestWhenAClientIsFollowed(t *testing.T) {
	for _, tt := range []struct {
		address   string
		nominated bool
		after     time.Duration
	}{{oldAddress, true, nominatedAfter}, {oldAddress, false, movedAfter}, {otherAddress, true, movedAfter}} {
		synctest.Test(t, func(t *testing.T) {
			request := stun.New()
			if tt.nominated {
				request.Add(stun.AttrUseCandidate, nil)
			}
			for silence, want := range map[time.Duration]bool{tt.after - 1: false, tt.after: true} {
				p := roamingPeer(silence)
				if got := p.shouldSwitchPair(request, nil, candidateAt(t, tt.address), nil); got != want {
					t.Errorf("%+v: followed after %s: %t", tt, silence, got)
				}
			}
		})
	}
}

// Clients check all their pairs during and just after ICE's selection. Those checks must not cause a switch.
func TestChecksAreNoMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		followed := func(p *peer, address string) bool {
			return p.shouldSwitchPair(stun.New(), nil, candidateAt(t, address), nil)
		}
		if followed(roamingPeer(0), otherAddress) {
			t.Error("a path that has just been chosen is left")
		}
		p := roamingPeer(time.Minute)
		if p.roaming.setLocalUfrag("second"); followed(p, otherAddress) {
			t.Error("a path is chosen in the middle of a restart")
		}
		p = roamingPeer(time.Minute)
		if p.roaming.setLocalUfrag("first"); !followed(p, otherAddress) || followed(p, oldAddress) {
			t.Error("a client that has moved is not followed exactly once")
		}
	})
}
