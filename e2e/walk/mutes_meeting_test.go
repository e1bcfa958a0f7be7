package walk

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/config"
)

// muteMeeting plays sequences with the host, who also listens, and one guest.
type muteMeeting struct {
	*walk
	model    muteModel
	guest    *person
	listener *meetingView
	silenced *bridgetest.Peer // the peer whose silence the engine has reported; may be nil
	notice   string           // the latest one about the microphone
	taken    []string
	failure  string // the first one
}

func startMuteMeeting(t *testing.T, c muteClient) *muteMeeting {
	m := &muteMeeting{walk: startWalk(t, "", newLog(t), c.configure), model: muteModel{muteClient: c}}
	m.listener = m.findTab(host).app.(*meetingView)
	pass(time.Second)
	m.addPerson(1, role{id: "guest", kind: c.kind})
	m.guest = m.persons[1]
	pass(3 * time.Second)
	m.model.idle = c.manualCalls
	m.restore()
	return m
}

func (c muteClient) configure(cfg *config.Config) {
	cfg.Store.URL, cfg.Limits.Rate = config.Development().Store.URL, 10_000
	if c.kind == telephone {
		cfg.SIP.Listen, cfg.SIP.Address, cfg.SIP.StartMuted = "127.0.0.1:0", "127.0.0.1", false
	}
	if c.manualCalls {
		cfg.Dialects = []config.Dialect{{Name: "spreed", Enabled: true, Settings: object{"type": "Room"}}}
	}
}

// playSequence returns the first broken rule, or "".
func (m *muteMeeting) playSequence(steps []string) string {
	m.taken = nil
	m.takeIf(true, steps...)
	m.restore()
	return m.failure
}

func (m *muteMeeting) fail(format string, args ...any) {
	if m.failure == "" {
		m.failure = fmt.Sprintf("after '%s', the guest ", strings.Join(m.taken, " ")) + fmt.Sprintf(format, args...)
	}
}

// restore ends the restrictions, and lets the user follow the last notice. The guest must then be heard and seen.
func (m *muteMeeting) restore() {
	m.takeIf(m.model.forced, "force")
	m.takeIf(m.model.inGroup, "move")
	m.takeIf(m.model.rule.on, "disable")
	m.takeIf(m.model.buttonOff, "microphone")
	m.takeIf(m.model.idle && !strings.Contains(m.notice, "start a call first"), "send")
	m.takeIf(m.model.needsInstruction(), m.model.parseInstruction(m.notice)...)
	m.takeIf(m.model.muted && m.model.kind == whip, "rejoin")
	m.takeIf(m.model.cameraOff, "camera")
	if !m.model.isHeard() {
		m.fail("is not heard, although it has followed the notice %q", m.notice)
	}
	m.notice = ""
}

func (m *muteMeeting) takeIf(needed bool, steps ...string) {
	for _, name := range steps {
		if !needed || m.failure != "" {
			return
		}
		m.log.Info("STEP " + name)
		before, start := m.model, time.Now().Add(-time.Nanosecond)
		m.model, m.taken = before.after(name), append(m.taken, name)
		muteSteps[name](m)
		pass(time.Millisecond)
		m.detectSilence()
		m.checkMedia()
		m.checkLeaks(before, start)
		m.checkNotices(before)
		m.checkPage()
		pass(time.Millisecond)
	}
}

// findGuest returns the guest's ID and streams, as the listener has them.
func (m *muteMeeting) findGuest() (id bridge.ParticipantID, streams []viewStream) {
	m.listener.locked(func() {
		for key, e := range m.listener.people {
			if e.place == here {
				m.must(id.UnmarshalText([]byte(key)))
			}
		}
		for _, s := range m.listener.streams {
			if s.Owner == id.String() {
				streams = append(streams, s)
			}
		}
	})
	return id, streams
}

// findSource returns the guest's only publication, and the peer that receives it or nil.
func (m *muteMeeting) findSource() (pub bridge.PublicationID, peer *bridgetest.Peer) {
	if _, streams := m.findGuest(); len(streams) > 0 {
		m.must(pub.UnmarshalText([]byte(streams[0].ID)))
	}
	return pub, m.engine.Receiving(pub)
}

func (m *muteMeeting) checkMedia() {
	_, streams := m.findGuest()
	for track, want := range map[bridge.Track]bool{bridge.Audio: m.model.isHeard(), bridge.Video: m.model.isSeen()} {
		var live, forwarded bool
		for _, s := range streams {
			state := [...]bridge.TrackState{s.Audio, s.Video}[track]
			live = live || state == bridge.Live
			forwarded = forwarded || state != bridge.Absent && m.engine.isOpen(gate{s.ID, track})
		}
		sendsNothing := m.model.idle || track == bridge.Audio && m.model.unsignalled && m.model.buttonOff
		if live != want || forwarded != want && !sendsNothing {
			m.fail("has its %s live: %t, and forwarded: %t; want %t", deviceOf(bridge.Camera, track), live, forwarded, want)
		}
	}
}

// checkLeaks looks for a gate that was open for only a part of the step, in the clients that keep sending.
func (m *muteMeeting) checkLeaks(before muteModel, start time.Time) {
	stayOff := map[device]bool{microphone: !before.mayBeHeard() && !m.model.mayBeHeard(), camera: before.cameraOff && m.model.cameraOff}
	for d, staysOff := range stayOff {
		if staysOff && m.isButtonOn(d) && m.engine.hasOpened(&m.guest.route, d, start) {
			m.fail("had its %s forwarded for a moment", d)
		}
	}
	m.engine.mu.Lock()
	defer m.engine.mu.Unlock()
	m.engine.openings = nil
}

func (m *muteMeeting) isButtonOn(d device) (on bool) {
	t := m.guest.current
	t.locked(func() { on = t.sends[d] })
	return on
}

// takeNotices returns the new notices or prompts about the microphone.
func (m *muteMeeting) takeNotices() (all []string) {
	t := m.guest.current
	t.locked(func() { all, t.notices = t.notices, nil })
	if t.kind == telephone {
		for _, peer := m.findSource(); peer != nil && len(peer.Prompts()) > 0; peer.FinishPrompt() {
			all = append(all, "prompt "+peer.Prompts()[0])
		}
	}
	return slices.DeleteFunc(all, func(text string) bool { return !containsAny(text, slices.Concat(saysHeard, saysUnheard, instructs)) })
}

func (m *muteMeeting) checkNotices(before muteModel) {
	now, news := m.model, m.takeNotices()
	for _, m.notice = range news {
		if fault := now.asKnownAfter(before).judgeNotice(m.notice); fault != "" {
			m.fail("%s, but reads %q", fault, m.notice)
		}
	}
	if now.unnoticed {
		return
	}
	isLifted, startsCall := before.isRestricted() && !now.isRestricted(), before.idle && !now.idle
	isDue := now.needsInstruction() && (!before.needsInstruction() || startsCall) || now.kind == openTalk1 && before.forced && isLifted
	if isDue && len(news) == 0 {
		m.fail("gets no notice")
	}
	if now.needsInstruction() && now.parseInstruction(m.notice) == nil {
		m.fail("finds no step that works in its last notice, %q", m.notice)
	}
}

func (m *muteMeeting) checkPage() {
	t := m.guest.current
	showsMute := slices.Contains([]kind{view, openTalk1, openTalk2, liveKit}, t.kind)
	if on := m.isButtonOn(microphone); showsMute && on == m.model.buttonOff {
		m.fail("shows its microphone as on: %t", on)
	}
	t.locked(func() {
		if page, ok := t.app.(*spreedPage); ok && strings.HasPrefix(page.ownLine, "*") {
			m.fail("shows %q as its own line", page.ownLine)
		}
		if !t.online {
			m.fail("is out of the meeting: %s", t.ended)
		}
	})
}
