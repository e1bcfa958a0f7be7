package history

import (
	"cmp"
	"time"

	"dragoman/bridge"
)

// The thresholds from which a period counts as impaired.
const (
	badLoss  = 0.05
	badLoad  = 0.95
	badStall = time.Second
)

// nodeState is the node's condition during a period.
type nodeState struct {
	load   float64
	losing bool // its sockets or its network drop packets, so loss says nothing about a participant's network
}

// diagnosis finds the cause for each period of a call. It runs before the series is coarsened, because the peaks within
// a long step need not coincide.
type diagnosis struct {
	inaudible time.Duration // the part of outage in which audio was expected
	outage    time.Duration // since the media connection was interrupted
	unreached bool          // the latest attempt to connect has failed
	paused    bool          // video was paused in the previous period
	pause     Cause         // to which paused video is attributed; empty: the downlink
}

// judge returns the cause that has impaired a period, or "", and the time that counts for it.
func (d *diagnosis) judge(r *bridge.CallReport, period time.Duration, node nodeState) (Cause, time.Duration) {
	t := &r.Traffic
	earlier := d.followPath(t.Path, period)
	if (hasMedia(t) || d.unreached) && (node.load >= badLoad || t.Stalled >= badStall) {
		return d.explainPause(t, CauseNode), max(period+earlier, t.Stalled)
	}
	cause := d.explainPause(t, findLoss(t, node))
	if d.outage > 0 {
		d.inaudible += r.FaultTime
	} else {
		d.inaudible = 0
	}
	switch {
	case d.inaudible > 0 && r.Ended && r.Reason == bridge.ByWish: // the client was still there, and has given up
		cause, period = CauseNoAudio, d.inaudible
	case d.unreached:
		cause = CauseNeverConnected
	case r.Faults != 0 && t.Path.Connected():
		cause, period = cmp.Or(oneWayCauses[r.Faults], CauseNoAudio), r.FaultTime
	}
	return cause, period + earlier
}

var oneWayCauses = map[bridge.AudioFaults]Cause{bridge.NotHeard: CauseNotHeard, bridge.NotHearing: CauseNotHearing}

// followPath tracks the media connection. It returns the time before a period that counts for the period's cause.
func (d *diagnosis) followPath(path bridge.Path, period time.Duration) (earlier time.Duration) {
	switch {
	case path.Connected():
		earlier, d.outage, d.unreached = d.outage, 0, false
	case d.unreached:
	case path == bridge.PathInterrupted: // counts only if the client returns; otherwise it may just have been closed
		d.outage += period
	case path == bridge.PathUnreached:
		earlier, d.unreached = max(minImpaired*time.Second-period, 0), true // the engine has waited that long
	}
	return earlier
}

func hasMedia(t *bridge.Traffic) bool { return t.Up.Bytes+t.Down.Bytes > 0 || t.Paused > 0 }

// findLoss returns the place with the worst loss, or "".
func findLoss(t *bridge.Traffic, node nodeState) Cause {
	switch worst := max(t.Up.Loss(), t.Down.Loss(), t.RelayLoss); {
	case worst < badLoss:
		return ""
	case node.losing:
		return CauseNode
	case worst == t.RelayLoss:
		return CauseRelay
	case worst == t.Up.Loss():
		return CauseUplink
	}
	return CauseDownlink
}

// explainPause returns the measured cause, or else the cause of paused video. The bandwidth estimate also falls when
// packets are lost elsewhere, so a pause keeps the cause that was measured at its start or just before.
func (d *diagnosis) explainPause(t *bridge.Traffic, measured Cause) Cause {
	suspect := measured
	if suspect == "" && (bridge.PacketCounts{Packets: t.Down.Packets, Lost: t.Gaps}).Loss() >= badLoss {
		suspect = CauseNone // a publisher's uplink, which that participant's record shows
	}
	if t.Paused == 0 || suspect != "" && !d.paused || suspect == CauseDownlink {
		d.pause = suspect
	}
	if d.paused = t.Paused > 0; !d.paused || d.pause == CauseNone {
		return measured
	}
	return cmp.Or(measured, d.pause, CauseDownlink)
}
