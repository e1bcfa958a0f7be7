package forward

import "time"

const (
	// minStall is the shortest stall whose audio is not sent to listeners. They catch up with less by playing faster.
	minStall = int64(time.Second)
	// drainWindow is the time in which the lag of a backlog falls by at least minBreak.
	drainWindow = int64(300 * time.Millisecond)
	// drainPatience is how long a backlog may take to start or to continue draining, as TCP recovers.
	drainPatience = int64(5 * time.Second)
)

// backlog detects audio that was queued during a stall, as TCP delivers it after an outage. At first it looks like
// audio whose timestamps have stood still during a mute, but it arrives faster than real time. Only the goroutine that
// calls Push changes it.
type backlog struct {
	draining bool  // the newest packet is old audio
	lag      int64 // of the newest packet, relative to those before the stall; 0: no stall
	mark     int64 // lag at the start of the current drainWindow
	markedAt int64
	expires  int64 // when the lag counts as a standstill of the timestamps
}

// addPacket records the newest packet, whose delay exceeds that of the previous one by rise.
func (b *backlog) addPacket(rise, now int64) {
	if b.lag == 0 && rise <= minStall {
		return
	}
	b.lag += rise
	switch {
	case rise > minStall:
		b.draining, b.expires = false, now+drainPatience
	case b.lag <= minBreak || now > b.expires:
		*b = backlog{}
	case now-b.markedAt > drainWindow:
		b.draining = false
	case b.mark-b.lag >= minBreak:
		b.draining, b.expires = true, now+drainPatience
	default:
		return
	}
	b.mark, b.markedAt = b.lag, now
}

// KeepBacklog sets whether a subscription that is not Recordable gets the audio that was queued during a stall.
func (d *Down) KeepBacklog(on bool) { d.keepsBacklog.Store(on) }
