package bridge

import (
	"context"
	"slices"
	"time"
)

// This file keeps the devices in Stay.TurnedOff off when their client reconnects. No protocol tells an automatic publication
// from a click, so the first one after a reconnection counts as automatic, and the dialect gets the decision's events again.

// republishTime is how long after a reconnection a client may publish a device by itself.
const republishTime = time.Minute

// deviceState is guarded by the session's mutex.
type deviceState struct {
	off     Devices // see Stay.TurnedOff
	held    Devices // the part of off whose next publication is automatic
	resumed Devices // the part of held that only a resumption has added
	until   time.Time
	muted   Devices       // the part of held that was published as muted; the dialect does not know that yet
	stopped []Publication // the same for screens, which were not published
	unsent  ReportDevices
}

func (d *deviceState) add(some Devices) {
	d.off |= some
	d.unsent.Add |= some
	d.unsent.Remove &^= some
}

func (d *deviceState) remove(some Devices) {
	some &= d.off
	d.off &^= some
	d.held &^= some
	d.muted &^= some
	d.unsent.Add &^= some
	d.unsent.Remove |= some
}

// filterScreen reports whether a screen may be published. Its audio may arrive separately.
func (d *deviceState) filterScreen(p Publication) bool {
	isAutomatic := d.held.Has(ScreenShare) || d.off.Has(ScreenShare) && p.Video == Absent
	if !isAutomatic || time.Now().After(d.until) {
		d.remove(ScreenShare)
		return true
	}
	if len(d.stopped) < MaxPublications {
		d.stopped = WithPublication(d.stopped, p)
	}
	return false
}

// filterTrack mutes a track that the client publishes by itself. Without signalling, a track's state is not the user's choice.
func (d *deviceState) filterTrack(p *Publication, t Track, isSignalled bool) {
	device := DeviceOf(p.Source, t)
	isHeld := d.held.Has(device) && !time.Now().After(d.until)
	switch state := p.State(t); {
	case state == Live && isHeld:
		d.muted |= device
		p.set(t, Muted)
	case !isSignalled:
	case state == Live:
		d.remove(device)
	case state == Muted:
		d.held &^= device
	}
}

// TurnedOff returns the devices that a moderator has turned off, and that the client may still regard as on.
func (s *Session) TurnedOff() Devices {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.devices.off
}

// ConfirmOff reports that the client itself has turned devices off, so that it will not publish them when it reconnects.
func (s *Session) ConfirmOff(ctx context.Context, some Devices) {
	s.state.updateDevices(func(d *deviceState) { d.remove(some) })
	s.state.reportDevices(ctx)
}

// ExpectNewTrack announces a track of a client that publishes nothing by itself when it resumes. Unless the client has also
// joined again, the track is its user's choice.
func (s *Session) ExpectNewTrack() {
	s.state.updateDevices(func(d *deviceState) { d.held &^= d.resumed })
}

func (st *sessionState) updateDevices(update func(*deviceState)) {
	st.mu.Lock()
	defer st.mu.Unlock()
	update(&st.devices)
}

// holdDevices prepares for the publications of a new connection. off is Snapshot.TurnedOff.
func (st *sessionState) holdDevices(off Devices) {
	st.mu.Lock()
	d := &st.devices
	d.add(off &^ d.unsent.Remove)
	d.held, d.resumed = d.off, 0
	d.until = time.Now().Add(republishTime)
	st.mu.Unlock()
	if off.Has(DeviceOf(Camera, Video)) { // only a breakout group may have known
		st.holdCamera()
	}
}

// resumeDevices is holdDevices for a session that keeps its publications. A dialect with ObeysMute repeats its own messages.
func (st *sessionState) resumeDevices(off Devices) {
	var awaited Devices // since an earlier reconnection
	st.updateDevices(func(d *deviceState) {
		if !time.Now().After(d.until) {
			awaited = d.held &^ d.resumed
		}
	})
	st.holdDevices(off)
	st.updateDevices(func(d *deviceState) { d.resumed = d.held &^ awaited })
	if off == 0 || st.shows.Has(ObeysMute) || st.isCompanion() {
		return
	}
	st.updateDevices(func(d *deviceState) {
		d.held &^= ScreenShare
		d.muted = d.held
	})
	for _, p := range st.published() {
		st.pending = append(st.pending, PublicationChanged{Pub: p, By: st.self})
	}
}

// filterDevices applies the turned-off devices to a dialect's command. It returns nil for a screen that stays stopped.
func (st *sessionState) filterDevices(c Command) Command {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch is := c.(type) {
	case Publish:
		if is.Publication.Source == Screen && !st.devices.filterScreen(is.Publication) {
			return nil
		}
		for _, t := range tracks() {
			st.devices.filterTrack(&is.Publication, t, !st.shows.Has(NoUnmuteSignal))
		}
		return is
	case SetTrack:
		if p := st.ownPubs[is.ID]; p != nil && !is.Muted {
			st.devices.remove(DeviceOf(p.pub.Source, is.Track))
		}
	}
	return c
}

// takeDevicesChange applies a DevicesChanged, and reports whether the event is one.
func (st *sessionState) takeDevicesChange(e Event) bool {
	change, ok := e.(DevicesChanged)
	if ok {
		st.updateDevices(func(d *deviceState) {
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
		switch e := events[i].(type) {
		case Published:
			events = slices.Insert(events, i+1, st.takeRepeatedMutes(e.Pub)...)
		case PublicationChanged:
			events = slices.Insert(events, i+1, st.takeRepeatedMutes(e.Pub)...)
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

// takeRepeatedMutes returns the events of a moderator's mutes of a stream. It needs the session's mutex.
func (st *sessionState) takeRepeatedMutes(p Publication) (events []Event) {
	for _, t := range tracks() {
		device := DeviceOf(p.Source, t)
		if p.SentBy() != st.memberID() || !st.devices.muted.Has(device) || p.State(t) == Absent {
			continue
		}
		st.devices.muted &^= device
		st.devices.held &^= device
		events = append(events, MuteAsked{
			Source: p.Source, Track: t, Publication: p.ID, Repeated: true,
			Enforced: device == DeviceOf(Camera, Audio), Stopped: device == DeviceOf(Camera, Video),
		})
	}
	if events == nil {
		return nil
	}
	return slices.Insert(events, 0, Event(PublicationChanged{Pub: p}))
}

// holdMicrophone continues Mute.Enforce on each microphone of a client with NoUnmuteSignal. It needs the session's mutex.
func (st *sessionState) holdMicrophone(p *ownPublication) {
	microphone := DeviceOf(Camera, Audio)
	switch isHeld := st.shows.Has(NoUnmuteSignal) && st.devices.off.Has(microphone); {
	case !isHeld || p.pub.Source != Camera:
	case p.isMutedByUser():
		p.autoMuted = p.pub.Audio == Muted
		st.devices.remove(microphone)
	default:
		p.suppressed = true
	}
}

// reportDevices brings the session's rooms up to date. The client may return to either of them.
func (st *sessionState) reportDevices(ctx context.Context) {
	var report ReportDevices
	st.updateDevices(func(d *deviceState) { report, d.unsent = d.unsent, ReportDevices{} })
	if report == (ReportDevices{}) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), confirmTimeout)
	defer cancel()
	home, group := st.links()
	for _, room := range []Link{home, group} {
		if room == nil || CodeOf(room.Do(ctx, report)) != Unavailable {
			continue
		}
		st.updateDevices(func(d *deviceState) {
			d.unsent.Add |= report.Add & d.off
			d.unsent.Remove |= report.Remove &^ d.off
		})
		st.wakeAfter(moveRetry)
	}
}
