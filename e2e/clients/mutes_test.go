//go:build clients

package clients

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/k3k"
	"dragoman/e2e/browser"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

const (
	instruction = "To speak again, "
	mutedNotice = "A moderator has muted you. " + instruction
	stillMuted  = "You are still muted. " + instruction
	pauseStep   = "turn your microphone off, wait three seconds, and turn it on."
	rejoinStep  = "turn your microphone off and on. If you cannot, or are still not heard, join again."
	// settleTime is the wait for audio or a notice that must not arrive. It also lets the server detect a silence.
	settleTime = 3 * time.Second
)

// muteMeeting has one page. On the other node, a scripted meeting view moderates and listens.
type muteMeeting struct {
	*site
	guest *page
	host  driver.Driver
	marks int    // the number of the host's chat lines
	mark  string // the last one, which precedes the notices of the last action
}

// TestMutes checks at a listener that only its user ends a mute, and that the page names a step that works.
func TestMutes(t *testing.T) {
	if *recordDir != "" {
		t.Skip("NOT TESTED: needs no -record")
	}
	setUpNetwork(t)
	for _, c := range findClients(t) {
		if c.kind == "livekit-client" { // the SDK has no page
			continue
		}
		t.Run(c.label, func(t *testing.T) { startMuteMeeting(t, c).runSequences() })
		if c.kind == "spreed" {
			t.Run("before a call", func(t *testing.T) {
				t.Setenv("DRAGOMAN_DIALECTS_SPREED_TYPE", "Room") // as on an imported site
				startMuteMeeting(t, c).muteBeforeCall()
			})
		}
	}
}

func startMuteMeeting(t *testing.T, c client) *muteMeeting {
	t.Setenv("DRAGOMAN_LOAD_CORES", "-1")
	t.Setenv("DRAGOMAN_ADMIN_URL", "http://"+loopback(adminPort))
	c.prepare = nil // only an operator's room has links
	m := &muteMeeting{site: startSite(t, []client{c})}
	m.values["invite"] = k3k.InviteUUID(bridge.RoomID(m.room))
	link, err := node.Operator("http://"+loopback(adminPort)).Link(t.Context(), m.room, admin.LinkRequest{Moderator: true})
	m.must(err)
	lobby, _ := driver.Lookup(driver.Page)
	m.host = lobby.New(driver.Options{Addr: m.nodes[1].addr(), Name: hostName, Secrets: map[bridge.Role]string{bridge.Moderator: link.Key}})
	t.Cleanup(m.host.Close)
	m.must(m.host.Join(t.Context(), m.room, bridge.Moderator))
	m.guest = m.addPage(c)
	m.must(m.guest.tab.Preload("probe.muted = true"))
	m.must(m.guest.tab.Show(t.Context(), browser.Screen{Width: 1000, Height: 640}))
	m.guest.join()
	if c.kind == "opentalk" {
		m.clickMicrophone()
	}
	m.await("join", func() bool { return m.participantIDs()[m.guest.name] != "" })
	return m
}

func (m *muteMeeting) runSequences() {
	m.await("heard", m.hearsGuest)
	sequences := []string{
		"mute", "mute, disable, enable", "mute, disable, allow", "mute, room mute, room unmute",
		"disable, enable", "disable, allow", "room mute, room unmute",
	}
	switch {
	case m.keepsSending():
		sequences = append(sequences, "click, mute")
	case m.guest.kind == "opentalk" && m.guest.openTalk2() == "": // first without a camera, then with one
		sequences = append(sequences, "room mute, click, room unmute", "mute, camera", "room mute, click, room unmute")
	}
	for _, sequence := range sequences {
		if regexp.MustCompile(*onlySteps).MatchString(sequence) {
			m.runSequence(sequence)
		}
	}
}

// keepsSending reports whether the client's protocol has no message for a mute.
func (m *muteMeeting) keepsSending() bool {
	return m.guest.dialect == "spreed" || m.guest.dialect == "ahoy"
}

// runSequence starts and ends with an audible guest. The first action silences the guest.
func (m *muteMeeting) runSequence(sequence string) {
	actions := strings.Split(sequence, ", ")
	last := actions[len(actions)-1]
	endsByItself := m.keepsSending() && actions[0] != "mute" && last != "mute"
	m.act(actions[0])
	before := m.awaitSilence()
	for _, action := range actions[1:] {
		m.expectSilence(before, sequence)
		m.act(action)
	}
	if !endsByItself {
		m.expectSilence(before, sequence)
		m.savePages(sequence)
	}
	switch {
	case endsByItself:
		m.awaitRelease(last)
	case m.guest.kind == "opentalk" || actions[0] == "click":
		m.guest.waitUntil("probe.adapter.isMicrophoneOff()")
		m.refuseNotice(instruction)
		m.clickMicrophone()
	case last == "mute":
		m.followInstruction(mutedNotice)
	default:
		m.followInstruction(stillMuted)
	}
	m.await(sequence+", heard", m.hearsGuest)
	if last == "allow" {
		m.act("enable")
	}
}

// awaitRelease waits until the page displays that its user is heard again without a step.
func (m *muteMeeting) awaitRelease(action string) {
	switch {
	case action != "room unmute":
		m.awaitNotice("The others hear you")
	case m.guest.kind == "spreed":
		m.awaitNotice("allowed you to use your microphone")
	default:
		m.guest.waitUntil(fmt.Sprintf("!probe.adapter.hasMuteIcon(%q)", m.guest.name))
	}
	m.refuseNotice(instruction)
}

// muteBeforeCall mutes a Spreed user who is in no call. The server cannot detect a pause of that microphone.
func (m *muteMeeting) muteBeforeCall() {
	m.act("mute")
	m.awaitNotice(mutedNotice + "start a call first. Then " + pauseStep)
	m.guest.call("pauseMicrophone", true)
	m.markChat("call")
	m.guest.call("startCall", hostName)
	m.awaitNotice(mutedNotice + pauseStep)
	m.await("seen", m.seesGuest)
	m.expectSilence(synth.Stats{}, "call")
	m.followInstruction(mutedNotice)
	m.await("heard", m.hearsGuest)
}

func (m *muteMeeting) act(action string) {
	m.markChat(action)
	request := func(kind, field string, value any) {
		m.must(m.host.(driver.Requester).Request(m.Context(), kind, map[string]any{field: value}))
	}
	switch action {
	case "mute": // Mute all sends the same request for each participant
		request("mute", "target", m.participantIDs()[m.guest.name])
	case "allow":
		request("allowSpeaking", "target", m.participantIDs()[m.guest.name])
	case "disable", "enable":
		request("noMicrophones", "on", action == "disable")
	case "camera":
		m.guest.call("press", "Video")
		m.await("camera", m.seesGuest)
	case "click":
		m.clickMicrophone()
	default:
		m.runCommand(action)
	}
}

func (m *muteMeeting) runCommand(command string) {
	if out, err := exec.Command(*binary, append(strings.Fields(command), m.room, m.guest.name)...).CombinedOutput(); err != nil {
		m.Fatalf("%s failed: %v\n%s", command, err, out)
	}
	switch {
	case command == "room mute" && m.guest.kind == "spreed":
		m.awaitNotice(`(?s)Server.*\* turned off your microphone`)
	case command == "room mute" && m.guest.kind == "ahoy-ui":
		m.awaitNotice("has blocked your microphone")
		m.guest.waitUntil(fmt.Sprintf("probe.adapter.hasMuteIcon(%q)", m.guest.name))
	case command == "room unmute" && m.guest.kind == "opentalk" && m.guest.openTalk2() == "":
		m.awaitNotice("Your microphone is no longer blocked")
	}
}

func (m *muteMeeting) clickMicrophone() { m.guest.call("clickMicrophone", true) }

// followInstruction waits for a notice, and carries out the last step that the page displays.
func (m *muteMeeting) followInstruction(notice string) {
	m.awaitNotice(notice)
	m.refuseNotice("allowed you|The others hear you")
	parts := strings.Split(m.readNotices(), instruction)
	switch step := parts[len(parts)-1]; {
	case strings.HasPrefix(step, pauseStep):
		m.guest.call("pauseMicrophone", true)
	case strings.HasPrefix(step, rejoinStep) && !m.guest.can("clickMicrophone"):
		m.guest.join()
	default:
		m.Fatalf("the user cannot follow %q", step)
	}
}

func (m *muteMeeting) markChat(action string) {
	m.marks++
	m.mark = fmt.Sprintf("Step %d is %s", m.marks, action)
	if m.guest.kind == "ncclient" { // it lists only the notices, and joins again in each sequence
		return
	}
	m.must(m.host.Say(m.Context(), "", m.mark))
	m.guest.waitUntil(fmt.Sprintf("(await probe.adapter.chat()).join().includes(%q)", m.mark))
}

// readNotices returns the chat after the mark.
func (m *muteMeeting) readNotices() string {
	lines, err := eval[[]string](m.guest, "probe.adapter.chat()")
	m.must(err)
	parts := strings.Split(strings.Join(lines, "\n"), m.mark)
	return parts[len(parts)-1]
}

func (m *muteMeeting) awaitNotice(pattern string) {
	if !poll(func() bool { return regexp.MustCompile(pattern).MatchString(m.readNotices()) }) {
		m.savePages("failed")
		m.Fatalf("%s: the page displays %q, want %q", m.mark, m.readNotices(), pattern)
	}
}

func (m *muteMeeting) refuseNotice(pattern string) {
	text := m.readNotices()
	m.Logf("%s: %s", m.mark, strings.Join(strings.Fields(text), " "))
	if regexp.MustCompile(pattern).MatchString(text) {
		m.Errorf("%s: the page must not display %q", m.mark, pattern)
	}
}

func (m *muteMeeting) hearsGuest() bool {
	ctx, cancel := context.WithTimeout(m.Context(), settleTime) // the guest may return with another ID or stream
	defer cancel()
	return m.host.Hears(ctx, m.guest.name) == nil
}

func (m *muteMeeting) seesGuest() bool {
	_, video, err := m.host.Received(m.Context(), m.guest.name)
	return err == nil && video.Packets > 0
}

func (m *muteMeeting) countAudio() synth.Stats {
	audio, _, err := m.host.Received(m.Context(), m.guest.name)
	m.must(err)
	return audio
}

func (m *muteMeeting) awaitSilence() synth.Stats {
	ctx, cancel := context.WithTimeout(m.Context(), *patience)
	defer cancel()
	m.must(m.host.Deaf(ctx, m.guest.name))
	return m.countAudio()
}

func (m *muteMeeting) expectSilence(before synth.Stats, sequence string) {
	<-time.After(settleTime)
	now := m.countAudio()
	if now.First.Equal(before.First) { // otherwise the track is new
		now.Loud -= before.Loud
	}
	if now.Loud > 0 {
		m.savePages("failed")
		m.Fatalf("%s (%s): the listener has received %d audible packets", sequence, m.mark, now.Loud)
	}
}
