package livekit

import (
	"testing"
	"time"
)

func TestUnansweredPLIIsRepeated(t *testing.T) {
	r := keyRequest{at: time.Now(), roundTrip: 100 * time.Millisecond, repeats: 1}
	for keyAfter, want := range map[time.Duration]bool{-time.Second: true, r.roundTrip / 2: true, 2 * r.roundTrip: false} {
		got := r.isUnanswered(r.at.Add(limitedKeyTime), func() time.Time { return r.at.Add(keyAfter) })
		if got != want {
			t.Errorf("with a key frame after %s, the PLI is repeated: %t", keyAfter, got)
		}
	}
}

func TestInboundLossAndBudgetExpire(t *testing.T) {
	v := newViews(viewsConfig{})
	v.close()
	now := time.Now().Add(lossWindow)
	v.count.packets.Store(98)
	v.count.missed.Store(2)
	v.reported.Store(&budgetReport{budget: 500_000, at: now})
	if loss, budget := v.loss.update(&v.count, now), v.readBudget(now); loss != 0.02 || budget != 500_000 {
		t.Errorf("the loss is %g, and the budget %d", loss, budget)
	}
	now = now.Add(max(lossWindow, budgetLifetime))
	if loss, budget := v.loss.update(&v.count, now), v.readBudget(now); loss != 0 || budget != 0 {
		t.Errorf("later, the loss is %g, and the budget %d", loss, budget)
	}
}
