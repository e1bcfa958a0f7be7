package media

import (
	"time"

	"dragoman/media/estimate"
	"dragoman/media/forward"
)

// redundancyProbeGap is the time between probes for RED on a line that they fill, since each delays the audio briefly.
const redundancyProbeGap = int64(30 * time.Second)

// redundancyBudget is a viewer's decision on RED.
type redundancyBudget struct {
	refused  bool  // RED does not fit
	wanted   int   // the estimate at which it would, in bit/s; 0: it is not refused, or would not help
	probedAt int64 // the last probe for that bandwidth
}

// budgetAudio decides on RED, adds its cost and that of the headers to the audio layers, and returns their sum in bit/s. A trial
// lowers only the video, so it does not change the decision.
func (v *viewer) budgetAudio(state estimate.State, now int64) (total int) {
	need := v.redundancyNeed(state.Congested)
	if !state.OnTrial {
		v.red.refused = state.Estimate > 0 && need > state.Estimate
	}
	v.red.wanted = 0
	for _, l := range v.lines {
		snd := l.out
		if !snd.sub.Audio || len(snd.sub.Layers) == 0 {
			continue
		}
		if v.red.refused && !state.Congested && !snd.encrypted && snd.down.WantsRedundancy(now) {
			v.red.wanted = need
		}
		copies := snd.down.AllowRedundancy(!v.red.refused && !snd.encrypted, now)
		rate := &snd.sub.Layers[0].Bitrate
		*rate = *rate*copies + min(*rate, audioHeaders)
		total += *rate
	}
	return total
}

// redundancyNeed returns the lowest estimate that permits RED, in bit/s. Beside video, audio with RED may take half of the estimate.
// On a congested line it may take a tenth, because less traffic prevents the loss there.
func (v *viewer) redundancyNeed(congested bool) int {
	payload, headers, hasVideo := 0, 0, false
	for _, s := range v.subs {
		if s.Audio && len(s.Layers) > 0 {
			payload += forward.RedundantCost * s.Layers[0].Bitrate
			headers += min(s.Layers[0].Bitrate, audioHeaders)
		}
		hasVideo = hasVideo || !s.Audio && len(s.Layers) > 0 && !s.Wish.NoMore
	}
	switch {
	case congested:
		return 10 * payload
	case hasVideo:
		return 2 * payload
	}
	return payload + 2*headers
}

// probeForRedundancy tests whether the line has room for RED. An estimate that no video exceeds would otherwise stay as low as
// the last congestion has left it. All locks are held.
func (v *viewer) probeForRedundancy(now int64) {
	r := &v.red
	isDue := !v.estimator.HasProbeFilledLine() || now-r.probedAt >= redundancyProbeGap
	if r.wanted == 0 || !isDue {
		return
	}
	started := v.startProbe((*estimate.Connection).Probe, r.wanted, now)
	if started {
		r.probedAt = now
	}
}
