package bridge

import (
	"context"
	"maps"
	"slices"
)

// This file connects a deviceRecord to the dialect, the rooms and the engine.

// TurnedOff returns the devices that a moderator has turned off, and that the client may still regard as on.
func (s *Session) TurnedOff() Devices {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.devices.off
}

// Receives reports whether one of the session's peers receives a publication from the client.
func (s *Session) Receives(pub PublicationID) (found bool) {
	s.state.updateOwnPub(pub, func(p *ownPublication) { found = p.peer != nil })
	return found
}

// ConfirmOff reports that the client itself has turned devices off. That ends a moderator's decision about them.
func (s *Session) ConfirmOff(ctx context.Context, some Devices) {
	s.state.updateDevices(func(d *deviceRecord) { d.remove(some) })
	s.state.reportDevices(ctx)
}

// ExpectNewTrack announces a track of a client that publishes nothing by itself when it resumes. Unless the client has also
// joined again, the track is its user's choice.
func (s *Session) ExpectNewTrack() {
	s.state.updateDevices(func(d *deviceRecord) { d.held &^= d.resumed })
}

// Repeat is Do for a Publish in which the client only repeats its earlier state of some devices.
// A moderator's decision about those devices holds.
func (s *Session) Repeat(ctx context.Context, c Command, repeated Devices) error {
	defer s.state.reportDevices(ctx)
	if c = s.state.filterDevices(c, repeated); c == nil {
		s.state.wake()
		return nil
	}
	return s.Link.Do(ctx, c)
}

// updateDevices calls update with the mutex held, and applies a changed decision to the gates.
func (st *sessionState) updateDevices(update func(*deviceRecord)) {
	st.mu.Lock()
	was := st.devices.off
	update(&st.devices)
	var changed []*ownPublication
	if st.devices.off != was {
		changed = slices.Collect(maps.Values(st.ownPubs))
	}
	for _, p := range changed {
		if p.peer != nil && p.silent && !p.stalled {
			st.devices.releaseMicrophone(p) // its user has already turned it off
		}
	}
	st.mu.Unlock()
	for _, p := range changed {
		st.updateGates(p)
	}
}

// resumeDevices prepares for a client that resumes its session. off is Snapshot.TurnedOff.
func (st *sessionState) resumeDevices(off Devices) {
	repeats := false
	st.updateDevices(func(d *deviceRecord) { repeats = d.resume(off) })
	if repeats {
		for _, p := range st.published() {
			st.pending = append(st.pending, PublicationChanged{Pub: p, By: st.self})
		}
	}
}

// filterDevices applies the record to a dialect's command. It returns nil if the command must not reach the room.
func (st *sessionState) filterDevices(c Command, repeated Devices) Command {
	st.updateDevices(func(d *deviceRecord) {
		switch is := c.(type) {
		case Publish:
			c = nil
			if p := is.Publication; p.Source != Screen || d.filterScreen(p) {
				for _, t := range tracks() {
					p.set(t, d.filterTrack(DeviceOf(p.Source, t), p.State(t), repeated))
				}
				c = Publish{Publication: st.ownPubs[p.ID].addCodecs(p)}
			}
		case SetTrack:
			if p := st.ownPubs[is.ID]; p != nil && !is.Muted {
				d.remove(DeviceOf(p.pub.Source, is.Track))
			}
		}
	})
	return c
}

// takeDevicesChange applies a DevicesChanged, and reports whether the event is one.
func (st *sessionState) takeDevicesChange(e Event) bool {
	change, ok := e.(DevicesChanged)
	if ok {
		st.updateDevices(func(d *deviceRecord) {
			d.add(change.Add)
			d.remove(change.Remove)
		})
	}
	return ok
}

// repeatDecisions adds the events for the devices that filterDevices has kept off.
func (st *sessionState) repeatDecisions(events []Event) []Event {
	st.mu.Lock()
	defer st.mu.Unlock()
	d := &st.devices
	for i := 0; i < len(events) && d.muted != 0; i++ {
		var p Publication
		switch e := events[i].(type) {
		case Published:
			p = e.Pub
		case PublicationChanged:
			p = e.Pub
		}
		if p.SentBy() == st.memberID() {
			events = slices.Insert(events, i+1, d.takeRepeatedMutes(p)...)
		}
	}
	for _, p := range d.stopped {
		if p.Video != Absent {
			d.held &^= ScreenShare
		}
		p.Owner = st.self
		events = slices.Insert(events, 0, Event(Unpublished{Pub: p})) // the last event may end the session
	}
	d.stopped = nil
	return events
}

// reportDevices brings the session's rooms up to date. The client may return to either of them.
func (st *sessionState) reportDevices(ctx context.Context) {
	var report ReportDevices
	st.updateDevices(func(d *deviceRecord) { report, d.unsent = d.unsent, ReportDevices{} })
	if report == (ReportDevices{}) || !st.shows.reconnects() && !st.isCompanion() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), confirmTimeout)
	defer cancel()
	home, group := st.links()
	for _, room := range []Link{home, group} {
		if room == nil || CodeOf(room.Do(ctx, report)) != Unavailable {
			continue
		}
		st.updateDevices(func(d *deviceRecord) {
			d.unsent.Add |= report.Add & d.off
			d.unsent.Remove |= report.Remove &^ d.off
		})
		st.wakeAfter(moveRetry)
	}
}
