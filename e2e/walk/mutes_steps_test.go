package walk

import (
	"time"

	"dragoman/bridge"
)

// muteSteps run after the model has taken the step, so a toggle reads its direction there.
var muteSteps = map[string]func(*muteMeeting){
	"mute":        func(m *muteMeeting) { m.moderateGuest("mute") },
	"allow":       func(m *muteMeeting) { m.moderateGuest("allowSpeaking") },
	"stop-camera": func(m *muteMeeting) { m.moderateGuest("stopCamera") },
	"disable":     func(m *muteMeeting) { m.asStep().configure("noMicrophones", m.model.rule.on) },
	"force":       (*muteMeeting).toggleForcedMute,
	"move":        (*muteMeeting).toggleGroup,

	"microphone": (*muteMeeting).toggleMicrophone,
	"camera":     (*muteMeeting).toggleCamera,
	"send":       (*muteMeeting).toggleSending,
	"rejoin":     (*muteMeeting).rejoin,
	"pause":      func(m *muteMeeting) { m.reportSilence(false, false) }, // the outbox has merged both events

	"stall":     (*muteMeeting).stallMedia,
	"new-call":  (*muteMeeting).replaceCall,
	"reconnect": (*muteMeeting).reconnect,
}

func (m *muteMeeting) asStep() step { return step{walk: m.walk, who: m.guest.current} }

func (m *muteMeeting) moderateGuest(request string) {
	id, _ := m.findGuest()
	m.asStep().moderate(request, object{"target": id})
}

func (m *muteMeeting) toggleForcedMute() {
	id, _ := m.findGuest()
	m.asStep().operate(bridge.Mute{Targets: []bridge.ParticipantID{id}, Force: m.model.forced, Off: !m.model.forced})
}

// toggleGroup moves both participants to a new breakout room, or back.
func (m *muteMeeting) toggleGroup() {
	if id, _ := m.findGuest(); m.model.inGroup {
		m.asStep().moderate("openBreakouts", object{"groups": []object{{"name": "Red", "assignments": []any{id, m.listener.self}}}})
	} else {
		m.asStep().moderate("closeBreakouts", nil)
	}
	pass(3 * time.Second)
}

func (m *muteMeeting) press(d device) {
	use(m.guest.current, func(c deviceOwner) {
		if n, ok := c.(*nkMediaApp); ok {
			n.repeats = true
		}
		if c.hasButton(d) {
			c.press(d)
		}
	})
	pass(time.Millisecond)
}

func (m *muteMeeting) toggleMicrophone() {
	if t := m.guest.current; t.kind == asn { // the application shows the state of its party
		t.locked(func() { t.sends[microphone] = m.model.buttonOff && !m.model.isRestricted() })
	}
	if m.model.kind == telephone {
		pass(time.Second) // a call has a limit of recent requests
	}
	m.press(microphone)
	if t := m.guest.current; t.kind == nkMedia { // the server refuses an unmute during a restriction
		t.locked(func() { t.sends[microphone] = !m.model.buttonOff })
	}
}

func (m *muteMeeting) toggleCamera() {
	if m.model.unsignalled {
		use(m.guest.current, func(c writer) { c.write("", "/camera on") })
		pass(time.Second) // for the rate limit of the chat
		return
	}
	if !m.model.cameraOff && m.isButtonOn(camera) { // the client does not know of the stop
		m.press(camera)
	}
	m.press(camera)
}

// toggleSending stops or starts Ahoy's share, or Spreed's manual call.
func (m *muteMeeting) toggleSending() {
	switch page := m.guest.current.app.(type) {
	case *ahoyPage:
		m.must(page.client.Publish(page.ctx, !m.model.idle, !m.model.idle))
	case *spreedPage:
		if m.model.idle {
			m.must(page.client.Hangup(page.ctx, host, ""))
		} else {
			m.must(page.client.Call(page.ctx, host))
		}
	}
	pass(time.Second)
}

func (m *muteMeeting) rejoin() {
	m.asStep().leave()
	pass(time.Second)
	m.openTab(m.guest, m.guest.current.browser)
	pass(2 * time.Second)
}

func (m *muteMeeting) reportSilence(silent, stalled bool) {
	if pub, peer := m.findSource(); peer != nil && peer.Config.DetectMute {
		peer.Fire(bridge.PeerSilence{Pub: pub, Silent: silent, Stalled: stalled})
		pass(time.Millisecond)
	}
}

// detectSilence acts as the engine, which reports the changes of each peer's audio.
func (m *muteMeeting) detectSilence() {
	if !m.model.unsignalled {
		return
	}
	if _, peer := m.findSource(); m.model.buttonOff != (peer == m.silenced) {
		m.reportSilence(m.model.buttonOff, false)
		if m.silenced = nil; m.model.buttonOff {
			m.silenced = peer
		}
	}
}

func (m *muteMeeting) stallMedia() {
	if !m.model.buttonOff {
		m.reportSilence(true, true)
		m.reportSilence(false, true)
	}
}

// replaceCall lets the peer connection fail, so that the server offers a new one.
func (m *muteMeeting) replaceCall() {
	if m.model.kind == ahoy { // a repeated request to share also replaces the connection
		m.toggleSending()
	}
	if _, peer := m.findSource(); peer != nil {
		peer.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
	}
	m.waitUntil(func() bool { _, peer := m.findSource(); return peer != nil })
}

func (m *muteMeeting) reconnect() {
	t := m.guest.current
	for _, l := range t.conns.list() {
		l.reset()
	}
	m.waitUntil(func() (online bool) { t.locked(func() { online = t.online }); return online })
}

func (m *muteMeeting) waitUntil(done func() bool) {
	for range 120 {
		if pass(time.Second / 2); done() {
			return
		}
	}
	m.fail("has not returned within a minute")
}
