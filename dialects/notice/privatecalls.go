package notice

import (
	"context"
	"time"

	"dragoman/bridge"
)

// privateCallDelay lets a call that is about to join the meeting do so without a notice.
const privateCallDelay = 3 * time.Second

// privateCallState is a Feed's view of the private calls that its user cannot hear.
type privateCallState struct {
	callers       map[bridge.ParticipantID]bool // the participants with bridge.PrivateCalls; true during a private call
	reportedCalls bool                          // in this room
	callsDue      bool                          // a timer will call reportPrivateCalls
}

func (f *Feed) loadPrivateCalls(at bridge.Snapshot) {
	f.callers, f.callsDue = nil, false
	for _, p := range at.Participants {
		f.trackCaller(p)
	}
	for _, p := range at.Publications {
		f.trackCall(p)
	}
}

func (f *Feed) observePrivateCalls(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Joined:
		f.trackCaller(e.P)
	case bridge.Left:
		delete(f.callers, e.P.ID)
	case bridge.Published:
		f.trackCall(e.Pub)
	case bridge.PublicationChanged:
		f.trackCall(e.Pub)
	case bridge.Unpublished:
		e.Pub.Audio = bridge.Absent
		f.trackCall(e.Pub)
	case bridge.SessionMoved:
		f.reportedCalls = false
		f.schedulePrivateCalls()
	}
}

// trackCaller ignores the users who place calls themselves, and the programs that would read the notice as input.
func (f *Feed) trackCaller(p bridge.Participant) {
	needsNotice := !f.self.Shows.Has(bridge.PrivateCalls) && !f.self.Kind.Hidden() && !f.self.Dependent
	if !needsNotice || !p.Shows.Has(bridge.PrivateCalls) {
		return
	}
	if f.callers == nil {
		f.callers = map[bridge.ParticipantID]bool{}
	}
	f.callers[p.ID] = false
}

func (f *Feed) trackCall(p bridge.Publication) {
	if _, isCaller := f.callers[p.Owner]; !isCaller || p.Source != bridge.Camera {
		return
	}
	isUnheard := p.Audio != bridge.Absent && !p.Allows(f.self.ID, bridge.Audio)
	f.callers[p.Owner] = isUnheard
	if isUnheard {
		f.schedulePrivateCalls()
	}
}

func (f *Feed) schedulePrivateCalls() {
	if len(f.callers) > 0 && !f.reportedCalls && !f.callsDue {
		f.callsDue = true
		f.after(privateCallDelay, f.reportPrivateCalls)
	}
}

// reportPrivateCalls explains once in each room why the user does not hear some participants.
func (f *Feed) reportPrivateCalls(ctx context.Context) error {
	f.callsDue = false
	for _, isUnheard := range f.callers {
		if isUnheard && !f.waiting {
			f.reportedCalls = true
			return f.show(ctx, labelled(PrivateCall, bridge.NewNotice("notice.privateCall")))
		}
	}
	return nil
}
