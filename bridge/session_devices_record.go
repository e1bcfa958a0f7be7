package bridge

import (
	"slices"
	"time"
)

const (
	microphoneDevice = Devices(1 << Audio)
	cameraDevice     = Devices(1 << Video)

	// republishTime is how long after a reconnection a client may publish a device by itself. No protocol tells that from a
	// click, so the first publication counts as automatic, and the dialect gets the decision's events again.
	republishTime = time.Minute
)

// deviceRecord holds the devices of one client that a moderator has turned off, and decides which tracks are forwarded.
// README.md has its table of states.
type deviceRecord struct {
	shows   Features
	off     Devices // see Stay.TurnedOff
	held    Devices // the part of off whose next publication is automatic
	resumed Devices // the part of held that only a resumption has added
	until   time.Time
	muted   Devices       // the part of held that was published as muted; the dialect does not know that yet
	stopped []Publication // the same for screens, which were not published
	unsent  ReportDevices
}

// isUnsignalled reports whether the published states say nothing about the user's switches.
func (f Features) isUnsignalled() bool { return f.Has(NoUnmuteSignal | CameraByChat) }

// blocks reports whether the session itself keeps a track muted. A client with ObeysMute does that, and may already have unmuted.
func (d *deviceRecord) blocks(src Source, t Track) bool {
	return d.off.Has(DeviceOf(src, t)) && !d.shows.Has(ObeysMute)
}

// forwards reports whether the gate of a track is open.
func (d *deviceRecord) forwards(p *ownPublication, t Track) bool {
	switch state := p.pub.State(t); {
	case !p.published || p.carried || state == ForceMuted || d.blocks(p.pub.Source, t):
		return false
	case state == Muted:
		return t == Audio && p.autoMuted // the first word after a detected mute must not be lost
	case state == Absent && DeviceOf(p.pub.Source, t) == microphoneDevice:
		return !d.shows.Has(NoUnmuteSignal) // its first packet may precede its publication as force-muted
	}
	return true
}

// appendCorrections appends the commands that give a publication the states that the record and the mute detection
// require. It unmutes only audio that it has muted itself.
func (d *deviceRecord) appendCorrections(all []Command, p *ownPublication) []Command {
	for _, t := range tracks() {
		isOff := d.blocks(p.pub.Source, t) || t == Audio && p.silent
		mayUnmute := t == Audio && p.autoMuted && p.pub.Audio == Muted && p.peer != nil
		if isOff && p.pub.State(t) == Live || !isOff && mayUnmute {
			all = append(all, SetTrack{ID: p.pub.ID, Track: t, Muted: isOff})
		}
	}
	return all
}

func (d *deviceRecord) add(some Devices) {
	d.off |= some
	d.unsent.Add |= some
	d.unsent.Remove &^= some
}

func (d *deviceRecord) remove(some Devices) {
	some &= d.off
	d.off &^= some
	d.held &^= some
	d.muted &^= some
	d.unsent.Add &^= some
	d.unsent.Remove |= some
}

// addDecision records a decision that the room has sent no DevicesChanged for.
func (d *deviceRecord) addDecision(e MuteAsked) {
	switch {
	case e.Stopped && !d.shows.Has(ObeysMute):
		d.add(cameraDevice &^ d.off)
	case e.Enforced && !d.shows.reconnects():
		d.add(microphoneDevice)
	}
}

// releaseMicrophone ends a mute after the engine has detected the user's own switch.
func (d *deviceRecord) releaseMicrophone(p *ownPublication) {
	if p.pub.Source == Camera && d.off.Has(microphoneDevice) {
		p.autoMuted = true
		d.remove(microphoneDevice)
	}
}

// hold prepares for the publications of a new connection. off is Snapshot.TurnedOff.
func (d *deviceRecord) hold(off Devices) {
	d.add(off &^ d.unsent.Remove)
	d.held, d.resumed = d.off, 0
	d.until = time.Now().Add(republishTime)
}

// resume is hold for a session that keeps its publications. It reports whether the dialect needs the decisions' events
// again. One with ObeysMute repeats its own messages.
func (d *deviceRecord) resume(off Devices) bool {
	awaited := d.listAutomatic() &^ d.resumed // since an earlier reconnection
	d.hold(off)
	d.resumed = d.held &^ awaited
	if off == 0 || d.shows.Has(ObeysMute) {
		return false
	}
	d.held &^= ScreenShare
	d.muted = d.held
	return true
}

// listAutomatic returns the devices that the client may still publish by itself.
func (d *deviceRecord) listAutomatic() Devices {
	if time.Now().After(d.until) {
		return 0
	}
	return d.held
}

// filterScreen reports whether a screen may be published. Its audio may arrive separately.
func (d *deviceRecord) filterScreen(p Publication) bool {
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

// filterTrack returns the state in which a device is published. Only the user's own choice ends a decision.
func (d *deviceRecord) filterTrack(device Devices, state TrackState, repeated Devices) TrackState {
	isChoice := !d.shows.isUnsignalled() && !repeated.Has(device)
	switch {
	case state == Live && d.listAutomatic().Has(device):
		d.muted |= device
	case state == Live && isChoice:
		d.remove(device)
	case state == Muted && isChoice:
		d.held &^= device
	}
	if state == Live && d.off.Has(device) {
		return Muted
	}
	return state
}

// takeRepeatedMutes returns the events of a moderator's mutes of one of the client's streams.
func (d *deviceRecord) takeRepeatedMutes(p Publication) (events []Event) {
	for _, t := range tracks() {
		device := DeviceOf(p.Source, t)
		if !d.muted.Has(device) || p.State(t) == Absent {
			continue
		}
		d.muted &^= device
		d.held &^= device
		events = append(events, MuteAsked{
			Source: p.Source, Track: t, Publication: p.ID, Repeated: true, Enforced: device == microphoneDevice, Stopped: device == cameraDevice,
		})
	}
	if events == nil {
		return nil
	}
	return slices.Insert(events, 0, Event(PublicationChanged{Pub: p}))
}
