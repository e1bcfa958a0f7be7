package livekit

import (
	"slices"
	"sync"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/media/forward"
	"dragoman/media/inbound"
	"dragoman/media/layer"
)

// A Dragoman fits all views of this node to the link itself, and reports its budget. For a LiveKit server,
// media/inbound chooses the video, and the views request it.

const (
	// Frame rates that select the lowest and the highest temporal layer. A request without one changes nothing.
	baseFrameRate, fullFrameRate = 1, 1000

	limitedKeyTime = 2 * time.Second // replaces keyTime while the budget is limited
	lossWindow     = 5 * time.Second
	budgetLifetime = 5 * time.Second // a Dragoman repeats its report every two seconds
)

// applyBudget describes the streams to the link, and requests the video that it has chosen.
func (v *view) applyBudget(room *lksdk.Room, now time.Time) {
	if now.Sub(v.measured) > surveyTime {
		v.roundTrip, v.measured = readRoundTrip(room), now
	}
	for at, s := range v.subs {
		var choice inbound.Choice
		if in := v.inboundFor(at, s.sid).sink(); in != nil {
			in.link.SetTrack(v.describeTrack(at, s, in))
			choice = in.link.Choice()
		}
		if choice != s.choice {
			v.requestChoice(room, s, choice)
		}
	}
}

// readRoundTrip returns the round trip of ICE's last consent check, or 0.
func readRoundTrip(room *lksdk.Room) time.Duration {
	pc := room.LocalParticipant.GetSubscriberPeerConnection()
	if pc == nil {
		return 0
	}
	stats, _ := pc.SCTP().Transport().ICETransport().GetSelectedCandidatePairStats()
	return time.Duration(stats.CurrentRoundTripTime * float64(time.Second))
}

func (v *view) describeTrack(at target, s *subscription, in *trackSink) inbound.Track {
	t := inbound.Track{RoundTrip: v.roundTrip}
	if at.track == bridge.Audio || !v.budgeted.Load() || s.pub.IsMuted() {
		return t
	}
	found := v.all[target{pub: at.pub, track: at.track}]
	wanted := slices.IndexFunc(found.layers, func(o forward.Offer) bool { return o.RID == at.rid })
	t.Layers, t.BasePart = found.layers[:wanted+1], in.BasePart()
	switch {
	case found.source == bridge.Screen:
		t.Priority = layer.Screen
	case v.views.speaker.Load() == s.rp.Identity():
		t.Priority = layer.Speaker
	}
	return t
}

// requestChoice sends a track's settings. The SDK's own methods cannot set a frame rate.
func (v *view) requestChoice(room *lksdk.Room, s *subscription, c inbound.Choice) {
	settings := &livekit.UpdateTrackSettings{TrackSids: []string{s.sid}, Quality: v.quality, Disabled: c.Paused, Fps: fullFrameRate}
	if c.RID != "" {
		settings.Quality = qualityOf(c.RID)
	}
	if c.BaseOnly {
		settings.Fps = baseFrameRate
	}
	engine := sdkhook.Engine.Of(room)
	if engine == nil {
		return
	}
	err := engine.SendUpdateTrackSettings(settings)
	if err == nil { // otherwise the next reconciliation retries
		s.choice = c
	}
}

// chooseSpeaker keeps the speaker until only others talk.
func (v *views) chooseSpeaker(talking []string) {
	if current, _ := v.speaker.Load().(string); len(talking) > 0 && !slices.Contains(talking, current) {
		v.speaker.Store(talking[0])
	}
}

// readBudget returns the link's budget in bit/s while it limits the video, and otherwise 0.
func (v *views) readBudget(now time.Time) int {
	if r := v.reported.Load(); r != nil && now.Sub(r.at) < budgetLifetime {
		return r.budget
	}
	return v.cfg.link.Budget()
}

// budgetReport is a Dragoman's report of a limited budget.
type budgetReport struct {
	budget int // bit/s
	at     time.Time
}

// inboundLoss measures the fraction of packets that were missing before any retransmission.
type inboundLoss struct {
	mu              sync.Mutex
	from            time.Time
	packets, missed uint64 // the counters at from
	fraction        float64
}

// update returns the loss in the last complete lossWindow.
func (l *inboundLoss) update(c *viewCounts, now time.Time) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.from) >= lossWindow {
		packets, missed := c.packets.Load(), c.missed.Load()
		l.fraction = float64(missed-l.missed) / float64(max(packets-l.packets+missed-l.missed, 1))
		l.from, l.packets, l.missed = now, packets, missed
	}
	return l.fraction
}
