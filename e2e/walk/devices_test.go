package walk

import (
	"time"

	"dragoman/bridge"
)

// device is a source of media that a user turns on and off.
type device int

const (
	microphone device = iota
	camera
	screen
	deviceCount
)

func (d device) String() string { return [...]string{"microphone", "camera", "screen"}[d] }

func deviceOf(source bridge.Source, track bridge.Track) device {
	switch {
	case source == bridge.Screen:
		return screen
	case track == bridge.Video:
		return camera
	}
	return microphone
}

// deviceHistory holds the steps that have concerned a device of a tab.
type deviceHistory struct {
	stopped time.Time // when the server confirmed a moderator's stop; zero after the user has turned the device on

	// These describe the current burst.
	wasLive  bool // at its start, for both the room and the client
	presses  int  // of the device's button
	turnedOn bool // by one of them
	mayBeOff bool // a moderator or the client itself may have turned the device off
}

func (s step) toggleDevice(d device) {
	t := s.who
	if d == screen && !s.room.find(t.id).presents() {
		return
	}
	use(t, func(c deviceOwner) {
		if !c.hasButton(d) {
			return
		}
		h := &t.devices[d]
		h.presses++
		if !t.sends[d] {
			h.turnedOn, h.stopped = true, time.Time{}
		}
		c.press(d)
	})
}

func (s step) stopDevice(d device) {
	t, m := s.who, s.room.find(s.who.id)
	if m.devices[d] != bridge.Live || m.room != s.room.find(host).room { // the page has these controls only for its own room
		return
	}
	t.suspectDevice(d)
	fields := object{"target": m.ID}
	if d == screen {
		fields = object{"stream": m.screenID}
	}
	s.decide([...]string{"mute", "stopCamera", "stopStream"}[d], fields, func() {
		t.locked(func() {
			if h := &t.devices[d]; h.wasLive && !h.turnedOn && h.stopped.IsZero() { // a press may arrive after the stop
				h.stopped = time.Now()
			}
		})
	})
}

// suspectDevice records that a step of the moderator may turn a device off.
func (t *tab) suspectDevice(d device) { t.locked(func() { t.devices[d].mayBeOff = true }) }

// excuseRecentStops follows a crash, which loses the stops that no checkpoint has yet.
func (t *tab) excuseRecentStops() {
	for d, h := range t.devices {
		if time.Since(h.stopped) < time.Second {
			t.devices[d].stopped = time.Time{}
		}
	}
}

func (v *verdict) checkDevices(t *tab, m member) {
	for d := range deviceCount {
		h, live := t.devices[d], m.devices[d] == bridge.Live
		isFree := !h.mayBeOff && !t.moved && m.room != waitingRoom && m.devices[d] != bridge.ForceMuted
		pressArrived := h.presses == 1 && !t.disturbed && !v.burst.stopped
		switch {
		case !h.stopped.IsZero() && live:
			v.report(t, d.String()+" back on", "sends it after a moderator's stop, without a click")
		case !h.stopped.IsZero() && v.engine.hasOpened(&t.route, d, h.stopped):
			v.report(t, d.String()+" leaked", "was forwarded for a moment after a moderator's stop")
		case isFree && h.wasLive && h.presses == 0 && !live && t.isCalled():
			v.report(t, d.String()+" lost", "no longer sends it, although no step has turned it off")
		case isFree && pressArrived && live != h.turnedOn:
			v.report(t, d.String()+" button", "has turned it on: %t, but the room has it live: %t", h.turnedOn, live)
		}
	}
}

// isCalled is false for a Spreed page that is alone in its room, and so has no peer connection.
func (t *tab) isCalled() bool { return t.kind != spreed || len(t.people) > 0 }

// restartDeviceHistories is part of closeBurst.
func (t *tab) restartDeviceHistories(m member) {
	for d, h := range t.devices {
		t.devices[d] = deviceHistory{stopped: h.stopped, wasLive: t.sends[d] && m.devices[d] == bridge.Live}
	}
}
