package replay

import (
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// Release 0.7.0 ended a participant's consent to a recording when the participant entered a breakout room. Its transcripts
// have a notice of that on the way out and on the return, which later releases do not send.

const (
	noticeIncluded        = "notice.recording.included"
	noticeExcluded        = "notice.recording.excluded"
	noticeUnrecordedGroup = "notice.recording.notThisGroup"
	noticeReturn          = "notice.move.back"
)

// A consentStep is a notice about a recording or a return, or a client's answer in the chat.
type consentStep struct {
	index int
	at    float64 // ms
	kind  string  // empty for an answer
}

// withoutLostConsent returns a meeting without those notices.
func withoutLostConsent(s *transcript.Script) *transcript.Script {
	var obsolete []int
	for _, steps := range listConsentSteps(s) {
		obsolete = append(obsolete, findLostConsent(steps)...)
	}
	if len(obsolete) == 0 {
		return s
	}
	kept := &transcript.Script{Header: s.Header}
	for i, step := range s.Steps {
		if !slices.Contains(obsolete, i) {
			kept.Steps = append(kept.Steps, step)
		}
	}
	return kept
}

func listConsentSteps(s *transcript.Script) map[string][]consentStep {
	byClient := map[string][]consentStep{}
	for i, step := range s.Steps {
		kind, who := quirks.ExpectedNotice(step.Msg.V), transcript.ParticipantOf(step.Who)
		isNotice := kind == noticeReturn || strings.HasPrefix(kind, "notice.recording.") && !transcript.IsStateLabel(kind)
		isAnswer := step.Dir == ">" && strings.Contains(strings.ToLower(transcript.Stringify(step.Msg.V)), "/consent")
		if isNotice || isAnswer {
			byClient[who] = append(byClient[who], consentStep{i, step.T, kind})
		}
	}
	return byClient
}

// findLostConsent returns the indexes of one client's obsolete steps. Only 0.7.0 excludes a participant who has not
// objected, immediately before the notice about the breakout room's own recording.
func findLostConsent(steps []consentStep) (obsolete []int) {
	lost := false
	for i := 1; i+1 < len(steps); i++ {
		previous, step, next := steps[i-1], steps[i], steps[i+1]
		if step.kind != noticeExcluded || next.at-step.at > raceTime {
			continue
		}
		departs := previous.kind == noticeIncluded && (next.kind == noticeUnrecordedGroup || next.kind == noticeExcluded)
		returns := lost && next.kind == noticeReturn
		if departs || returns {
			lost = true
			obsolete = append(obsolete, step.index)
		}
	}
	return obsolete
}
