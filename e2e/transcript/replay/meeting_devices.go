package replay

import (
	"context"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// detectionTime is how long the server may take to notice a mute or an unmute that a client does not signal.
const detectionTime = 2000 // ms

// switchMedia switches a device, or closes a peer connection.
func (t *trial) switchMedia(ctx context.Context, s *transcript.Step) {
	if s.Hangs != "" { // it must not overtake the request that ends the call
		t.flush(ctx, t.trialConns[s.Who])
	}
	if s.Hangs != "" && t.meeting.dialects[s.Who] == "nkmedia" { // its server reports that, if DTLS has connected
		t.awaitHandshakes(ctx, s.Who, s.Hangs)
	}
	if err := t.media(ctx, s); s.Hangs == "" || s.T == 0 {
		t.recordResult(s, err)
	} else if err != nil { // a call that has lost a race has no peer connection
		t.markOptional(s)
	}
	switch s.Publish {
	case "microphone":
		t.meeting.switching[s.Who+"/on"] = s.T + detectionTime
		if t.meeting.dialects[s.Who] == "spreed" {
			t.meeting.unmutes[s.Who] = audioSwitch{s, time.Now()}
		}
	case "silence":
		t.meeting.noteSilence(s)
		t.startNextSilences(ctx, s)
	}
}

// startNextSilences starts the silences of the Spreed clients that follow a step. The recording has each when the server has
// detected it, so waiting for them in turn would be slower than the meeting.
func (t *trial) startNextSilences(ctx context.Context, s *transcript.Step) {
	steps, switched := t.script.Steps, map[string]bool{s.Who: true}
	for i := t.at; i < len(steps) && steps[i].T-s.T < detectionTime; i++ {
		next := &steps[i]
		if next.Publish == "silence" && !switched[next.Who] && t.meeting.dialects[next.Who] == "spreed" {
			t.meeting.switching[next.Who+"/off"] = next.T
			t.recordResult(next, t.media(ctx, next))
			t.meeting.noteSilence(next)
		}
		isMuted := quirks.ExpectedNotice(next.Msg.V) == transcript.RecordedKind("notice.muted") // a silent client gets no notice
		switched[next.Who] = switched[next.Who] || next.Publish != "" || next.Do == "dial" || isMuted
	}
}

func (m *meeting) isSwitching(key string, s *transcript.Step) bool {
	return s.T > 0 && s.T <= m.switching[key]
}

// An audioSwitch is a mute or an unmute that a client does not signal.
type audioSwitch struct {
	step  *transcript.Step // recorded when the server had detected it
	start time.Time
}

func (m *meeting) noteSilence(s *transcript.Step) {
	if m.silences[s.Who].step != s {
		m.silences[s.Who] = audioSwitch{s, time.Now()}
	}
}

// awaitSilences delays a user's action until the server can have detected the silences that preceded it. No event reports
// that for a track which a moderator has muted. A missed silence would leave the track muted, so its end also keeps up
// to mediaTime of the recorded pause.
func (t *trial) awaitSilences(ctx context.Context, s *transcript.Step) {
	if s.Publish == "silence" || !t.isDeliberate(s) {
		return
	}
	for who, quiet := range t.meeting.silences {
		hold := milliseconds(detectionTime)
		if who == s.Who && s.Publish == "microphone" {
			hold += milliseconds(min(s.T-quiet.step.T, mediaTime))
		}
		if left := hold - time.Since(quiet.start); left > 0 && quiet.step.T <= s.T {
			t.receiveUntil(ctx, left, func() bool { return false })
		}
	}
}

// awaitUnmutes delays a user's request until the server can have detected the unmutes of other Spreed clients. It keeps up to
// mediaTime of the recorded pause. A moderator's mute would have no effect on a client that still counts as silent.
func (t *trial) awaitUnmutes(ctx context.Context, s *transcript.Step) {
	if s.Dir != ">" || !t.isDeliberate(s) {
		return
	}
	for who, unmute := range t.meeting.unmutes {
		hold := milliseconds(min(s.T-unmute.step.T, mediaTime))
		if left := hold - time.Since(unmute.start); left > 0 && who != s.Who {
			t.receiveUntil(ctx, left, func() bool { return false })
		}
	}
}
