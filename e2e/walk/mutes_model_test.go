package walk

import (
	"slices"
	"strings"
)

// muteModel says whether a guest is heard and seen. In the zero state it is both.
type muteModel struct {
	muteClient
	forced, inGroup bool
	rule, mainRule  microphoneRule // mainRule applies after the return
	idle            bool           // the user has hung up, or has stopped sharing
	buttonOff       bool
	muted           bool // until the user acts
	cameraOff       bool
	unnoticed       bool // a forced mute has applied without a call, so no track shows its start or end
}

type microphoneRule struct{ on, exempt bool }

func (m muteModel) isRestricted() bool { return m.forced || m.rule.on && !m.rule.exempt }
func (m muteModel) mayBeHeard() bool   { return !m.muted && !m.isRestricted() }
func (m muteModel) isHeard() bool      { return m.mayBeHeard() && !m.buttonOff && !m.idle }
func (m muteModel) isSeen() bool       { return !m.cameraOff && !m.idle && m.kind != telephone }

// needsInstruction reports whether the user cannot see the mute, and could end it now.
func (m muteModel) needsInstruction() bool {
	return m.keepsButton && m.muted && !m.isRestricted() && (!m.buttonOff || m.idle)
}

// offers reports whether a step is possible.
func (m muteModel) offers(step string) bool {
	switch step {
	case "allow":
		return m.isRestricted()
	case "stop-camera":
		return m.isSeen()
	case "camera":
		return !m.unsignalled || m.cameraOff
	case "stall", "new-call":
		return !m.idle
	}
	return true
}

func (m muteModel) after(step string) muteModel {
	m.applyDecision(step)
	m.applyOwnStep(step)
	m.muted = m.muted || m.isRestricted() && !m.resumes
	m.unnoticed = m.idle && (m.unnoticed || m.forced)
	switch {
	case m.unsignalled && m.buttonOff && !m.idle, m.kind == ahoy && m.idle:
		m.muted = false
	case m.muted && !m.keepsButton && m.kind != whip:
		m.buttonOff = true
	}
	return m
}

func (m *muteModel) applyDecision(step string) {
	switch step {
	case "mute":
		m.muted = true
	case "force":
		m.muted = m.muted && (m.kind != whip || m.isRestricted()) // the only way to unmute an encoder
		m.forced = !m.forced
	case "disable":
		m.rule = microphoneRule{on: !m.rule.on}
	case "allow":
		m.forced, m.rule.exempt = false, true
	case "stop-camera":
		m.cameraOff = true
	case "move":
		m.rule, m.mainRule = m.mainRule, m.rule
		if m.inGroup = !m.inGroup; !m.inGroup {
			m.mainRule = microphoneRule{}
		}
	}
}

func (m *muteModel) applyOwnStep(step string) {
	switch step {
	case "microphone":
		m.buttonOff = !m.buttonOff || !m.unsignalled && m.isRestricted()
		m.muted = m.muted && m.unsignalled
	case "pause":
		m.muted = false
	case "camera":
		m.cameraOff = !m.cameraOff
	case "send":
		m.idle = !m.idle
	case "rejoin":
		m.muted, m.buttonOff, m.cameraOff, m.idle = false, false, false, m.manualCalls
	case "move", "reconnect":
		if m.kind == openTalk2 { // the page returns with its devices off
			m.buttonOff, m.cameraOff = true, true
		}
	}
}

// Phrases of the notices and the names of prompts, by their meaning.
var (
	saysHeard   = []string{"The others hear you", "allowed you to use your microphone", "prompt unmuted"}
	saysUnheard = []string{"cannot hear you.", "still muted", "has muted you", "turned off your microphone", "prompt muted", "prompt force-muted"}
	instructs   = []string{"To speak again", "off and on"}
)

func containsAny(text string, phrases []string) bool {
	return slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(text, p) })
}

// asKnownAfter returns the state as the server can know it. At the start of a call, it has yet to detect a silence.
func (m muteModel) asKnownAfter(before muteModel) muteModel {
	if m.unsignalled && before.idle && !m.idle && before.muted {
		m.muted, m.buttonOff = true, false
	}
	return m
}

// judgeNotice returns what is wrong with a new notice, or "".
func (m muteModel) judgeNotice(text string) string {
	switch {
	case containsAny(text, saysHeard) && !m.mayBeHeard():
		return "is muted"
	case containsAny(text, saysUnheard) && m.isHeard():
		return "is heard"
	case containsAny(text, instructs) && !m.needsInstruction() && (!m.unnoticed || !m.muted):
		return "needs no instruction"
	}
	return ""
}

// parseInstruction returns the steps that a notice names, as far as they exist in this client.
func (m muteModel) parseInstruction(text string) (steps []string) {
	if strings.Contains(text, "start a call first") {
		steps = []string{"send"}
	}
	switch {
	case strings.Contains(text, "off, wait three seconds, and turn it on"),
		strings.Contains(text, "off and on") && m.has("microphone") && !m.unsignalled:
		return append(steps, "microphone", "microphone")
	case strings.Contains(text, "join again"):
		return []string{"rejoin"}
	}
	return nil
}
