package bridge

import "slices"

// This file has the room's record of the devices that a moderator has turned off. session_devices.go applies it.

// Devices is a set of a client's sources of media. The number is the stored form.
type Devices uint8

// ScreenShare is the screen share as a whole, which ends instead of being muted.
const ScreenShare Devices = 1 << 4

// DeviceOf returns the device that feeds a track.
func DeviceOf(src Source, t Track) Devices { return Devices(muteBit(src, t)) }

// Has reports whether all of want is in d.
func (d Devices) Has(want Devices) bool { return d&want == want }

// DevicesChanged notifies a session that a moderator or its companion has changed Stay.TurnedOff. Dialects do not receive it.
type DevicesChanged struct{ Add, Remove Devices }

func (DevicesChanged) key() string { return "" }

// ReportDevices is the command by which a session changes Stay.TurnedOff in each of its rooms. It requires no permission.
type ReportDevices struct{ Add, Remove Devices }

func (c ReportDevices) apply(r *room, m *member) error {
	if m.isCompanion() {
		m = r.members.byID[m.parent]
		r.sendTo(m, DevicesChanged(c))
	}
	r.storeTurnedOff(m, m.attendance.Stay.TurnedOff&^c.Remove|c.Add)
	return nil
}

func (r *room) storeTurnedOff(m *member, all Devices) {
	if stay := &m.attendance.Stay; stay.TurnedOff != all {
		stay.TurnedOff = all
		r.changes.markSoon() // a script that mutes a class must not wait for each write
	}
}

// recordTurnedOff records a moderator's decision about a client that can reconnect. Call it before the decision's events.
// The session of another client derives its record from MuteAsked.
func (r *room) recordTurnedOff(m *member, d Devices) {
	if !m.Shows.reconnects() {
		return
	}
	r.storeTurnedOff(m, m.attendance.Stay.TurnedOff|d)
	r.sendTo(m, DevicesChanged{Add: d})
	if companion := r.members.byID[m.ID.companionID()]; companion != nil {
		r.sendTo(companion, DevicesChanged{Add: d})
	}
}

// recordMute is recordTurnedOff for a track. It skips one that the user is known to have turned off.
func (r *room) recordMute(m *member, src Source, t Track) {
	isLive := func(p *publication) bool { return p.owner == m && p.Source == src && p.State(t) == Live }
	isUnknown := m.Away || !m.In.IsZero() || m.Shows.Has(NoUnmuteSignal)
	if isUnknown || slices.ContainsFunc(r.pubOrder, isLive) {
		r.recordTurnedOff(m, DeviceOf(src, t))
	}
}

// recordStop is recordTurnedOff for a stream that a moderator ends.
func (r *room) recordStop(p *publication) {
	if p.Source == Screen {
		r.recordTurnedOff(p.owner, ScreenShare)
		return
	}
	for _, t := range tracks() {
		if p.State(t) == Live && p.owner.Shows.Has(ObeysMute) {
			r.recordTurnedOff(p.owner, DeviceOf(Camera, t))
		}
	}
}

// turnsOff reports whether a mute is more than a request that the user of t may decline.
func (c Mute) turnsOff(t *member) bool {
	switch {
	case c.Off:
		return false
	case t.Shows.Has(NoUnmuteSignal):
		return c.onlyAsks() && c.Enforce && c.Track == Audio
	}
	return c.Once || c.onlyAsks() && t.Shows.Has(ObeysMute)
}
