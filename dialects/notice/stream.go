package notice

import (
	"context"
	"time"

	"dragoman/bridge"
)

// confirmRetry is the pause before a confirmation is repeated to an unreachable room.
const confirmRetry = time.Second

// streamState is a Feed's view of the room's public stream.
type streamState struct {
	streamLabel bridge.NoticeKind // of the last notice with the topic Stream
	noticed     bridge.StreamID   // the stream that it was about
	received    bridge.StreamID   // the stream of which the user knows
	confirming  bool              // a timer will call confirmStream
}

// loadStream follows loadRecording.
func (f *Feed) loadStream() {
	f.noticed, f.confirming = 0, false // the client may have lost the notice with its connection
	if !f.AwaitsReceipt {
		f.received = 0
	}
	if f.room.IsStreamed() || f.streamLabel != "" {
		f.after(0, f.updateStream)
	}
}

// IsStreamed reports whether the room is public, according to the observed events.
func (f *Feed) IsStreamed() bool { return f.room.IsStreamed() }

// StreamID returns the room's stream according to the observed events, or zero.
func (f *Feed) StreamID() bridge.StreamID { return f.room.StreamID() }

// updateStream shows a notice if the user's situation differs from the last one.
func (f *Feed) updateStream(ctx context.Context) error {
	if f.waiting {
		f.noticed, f.received = 0, 0
	}
	if f.stopping || f.waiting || f.self.Kind.Hidden() {
		return nil
	}
	n, id := f.streamNotice(), f.room.StreamID()
	if n.Label.Kind != f.streamLabel || id != f.noticed {
		f.streamLabel, f.noticed = n.Label.Kind, id
		if err := f.show(ctx, n); err != nil {
			return err
		}
		if id == 0 || !f.AwaitsReceipt && f.self.Shows.Has(bridge.ShowsRecording) {
			f.received = id
		}
	}
	return f.confirmStream(ctx)
}

func (f *Feed) streamNotice() Notice {
	switch {
	case !f.room.IsStreamed():
		return endState(Stream, "notice.stream.ended")
	case f.room.PreventsObjection(f.self):
		return startState(Stream, bridge.NewNotice("notice.stream.noChat"))
	case f.self.Shows.Has(bridge.NoObjection) && !f.room.WillStream(f.self):
		return startState(Stream, bridge.NewNotice("notice.stream.unable"))
	}
	return startState(Stream, bridge.DescribeStream(f.room.WillStream(f.self)))
}

// ReportReceipt reports that the user has received the notice of a stream; see AwaitsReceipt.
func (f *Feed) ReportReceipt(ctx context.Context, id bridge.StreamID) error {
	if id != f.room.StreamID() {
		return nil
	}
	f.received = id
	return f.confirmStream(ctx)
}

// StopAwaitingReceipt ends AwaitsReceipt when the channel that carries the notices has opened.
func (f *Feed) StopAwaitingReceipt(ctx context.Context) error {
	if f.AwaitsReceipt = false; !f.self.Shows.Has(bridge.ShowsRecording) {
		return nil
	}
	return f.ReportReceipt(ctx, f.noticed)
}

// confirmStream sends the confirmation that the room lacks. The room also drops it when it loses the participant's node.
func (f *Feed) confirmStream(ctx context.Context) error {
	id := f.room.StreamID()
	isDue := id != 0 && id == f.received && id != f.self.Stream.Notified
	if !isDue || f.confirming || f.self.Away {
		return nil
	}
	if err := f.session.Do(ctx, bridge.ConfirmStreamNotice{Stream: id}); bridge.CodeOf(err) != bridge.Unavailable {
		f.self.Stream.Notified = id // any other error means that the membership has ended
		return nil
	}
	f.confirming = true
	f.after(confirmRetry, func(ctx context.Context) error {
		f.confirming = false
		return f.confirmStream(ctx)
	})
	return nil
}

// reportUnstreamedRoom ends the notice of a stream that continues in the room that the user has left.
func (f *Feed) reportUnstreamedRoom(ctx context.Context) error {
	if f.room.IsStreamed() || f.streamLabel == "" || f.waiting {
		return nil
	}
	f.streamState = streamState{}
	return f.show(ctx, endState(Stream, "notice.stream.notThisRoom"))
}
