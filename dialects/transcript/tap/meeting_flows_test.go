package tap

import (
	"testing"
	"time"
)

func TestGateThatHasJustClosedIsNoMute(t *testing.T) {
	var entries []entry
	for _, fact := range []mediaFact{published, connected, accepts, subscribed, arriving, forwarded} {
		entries = append(entries, entry{Media: &mediaEntry{Fact: fact, On: fact != published}})
	}
	f := newFlows(append(entries, entry{At: time.Second, Media: &mediaEntry{Fact: forwarded}}))
	f.advance(time.Minute)
	if got := f.list(time.Second + time.Millisecond); len(got) != 0 {
		t.Errorf("during a move: %v", got)
	}
	if got := f.list(2 * time.Second); !got[flow{muted: true}] {
		t.Errorf("after a mute: %v", got)
	}
}

func TestTrackThatAwaitsItsPublicationIsNoMute(t *testing.T) {
	for opens, isMute := range map[time.Duration]bool{3 * time.Second: false, time.Minute: true} {
		var entries []entry
		for _, fact := range []mediaFact{published, connected, accepts, subscribed, arriving} {
			entries = append(entries, entry{At: time.Second, Media: &mediaEntry{Fact: fact, On: fact != published}})
		}
		f := newFlows(append(entries, entry{At: opens, Media: &mediaEntry{Fact: forwarded, On: true}}))
		f.advance(2 * time.Second)
		if got := f.list(2 * time.Second); got[flow{muted: true}] != isMute {
			t.Errorf("the gate opens after %v: %v", opens, got)
		}
	}
}
