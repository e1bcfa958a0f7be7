package notice

import (
	"context"
	"time"

	"dragoman/bridge"
)

// closingWarning is how long before the end of breakout rooms their notice is shown. Each connection times it, so a
// failover of the room neither loses nor repeats it.
const closingWarning = time.Minute

// breakoutState is a Feed's view of the end of the breakout rooms.
type breakoutState struct {
	groupsEnd     time.Time // may be zero
	owesWarning   bool
	cancelWarning func() // may be nil
}

func (f *Feed) loadBreakouts(b *bridge.Breakouts) {
	f.cancelWarning = nil // the timer may belong to another connection
	f.scheduleWarning(b)
}

func (f *Feed) observeBreakouts(e bridge.Event) {
	switch e := e.(type) {
	case bridge.RoomChanged:
		f.scheduleWarning(e.Room.Breakouts)
	case bridge.SessionMoved:
		f.scheduleWarning(e.At.Room.Breakouts)
	}
}

func (f *Feed) scheduleWarning(b *bridge.Breakouts) {
	var end time.Time
	if b.IsOpen() {
		end = b.Ends
	}
	wait := time.Until(end.Add(-closingWarning))
	if !end.Equal(f.groupsEnd) {
		if f.cancelWarning != nil {
			f.cancelWarning()
		}
		f.breakoutState = breakoutState{groupsEnd: end, owesWarning: wait > 0}
	}
	if f.owesWarning && f.cancelWarning == nil {
		f.cancelWarning = f.after(max(wait, 0), func(ctx context.Context) error { return f.warnOfClosing(ctx, end) })
	}
}

func (f *Feed) warnOfClosing(ctx context.Context, end time.Time) error {
	isDue := f.owesWarning && end.Equal(f.groupsEnd)
	if !isDue || f.waiting || f.self.Kind.Hidden() {
		return nil
	}
	f.owesWarning = false
	return f.show(ctx, brief(Closing, bridge.NewNotice("notice.groups.closing", "when", relativeTime(end))))
}
