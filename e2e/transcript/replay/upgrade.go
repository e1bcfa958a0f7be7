package replay

import (
	"regexp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

// This file converts the stored forms that the recorder no longer writes, so that the rest of the replay knows one form.
// A transcript does not name its release, so each form is recognized by its content. The caller's script is never changed.
//
// upgradeHeader and upgradeSteps run before the first step. showsLostName and replacesOutdatedNotice depend on the
// frames that have arrived, so they run during the replay.

// upgradeHeader converts a meeting that requires an invitation and names no accounts. Its first session stands for the
// owner of a host's meeting.
func upgradeHeader(s *transcript.Script, o Options) *transcript.Script {
	i := slices.IndexFunc(s.Credentials, isSession)
	if i < 0 || s.Credentials[i].Account != "" || s.Room == nil || s.Room.Requires != "invitation" {
		return s
	}
	s = new(*s)
	s.Room, s.Credentials = new(*s.Room), slices.Clone(s.Credentials)
	s.Room.Hosted = transcript.HostedMeeting
	owner := &s.Credentials[i]
	if owner.Owner = true; o.Values[owner.Variable] == "" {
		owner.Account = findSpareAccount(s, o)
	}
	return s
}

// upgradeSteps converts the steps of the trial's script. Each step keeps its line, and a removed one counts as optional.
func (t *trial) upgradeSteps() {
	stored := t.script
	if slices.ContainsFunc(stored.Steps, expectsOutdatedNotice) {
		t.script, t.noticeSenders = withoutOutdatedNotices(stored), map[string]bool{}
	}
	if stored.Dialect == transcript.Meeting {
		t.script = withoutRanks(withoutLostConsent(t.script))
	}
	if len(t.script.Steps) < len(stored.Steps) {
		t.markRemoved(stored.Steps)
	}
	t.script = withEntries(t.script)
}

func (t *trial) markRemoved(stored []transcript.Step) {
	kept := map[int]bool{}
	for i := range t.script.Steps {
		kept[t.script.Steps[i].Line] = true
	}
	for i := range stored {
		if !kept[stored[i].Line] {
			t.markOptional(&stored[i])
		}
	}
}

func copyPattern(pattern any) any {
	data, _ := transcript.EncodeJSON(pattern) // it was decoded from JSON
	pattern, _ = transcript.DecodeJSON(data)
	return pattern
}

// noticeSender is the name of the participant that joins only to send a notice.
const noticeSender = "Server"

// outdatedText matches the texts of the outdated notices, as far as the clients of a single dialect can cause them.
var outdatedText = regexp.MustCompile(`muted you\. To speak again, turn your microphone off, wait|enabled again\. If the others cannot hear you|` +
	`hat Sie stummgeschaltet\. Um wieder zu sprechen, schalten Sie Ihr Mikrofon aus und nach|wieder freigegeben\. Wenn die anderen Sie nicht hören`)

// isRevised reports whether a kind of notice is outdated if a file has it without the suffix of transcript.RecordedKind.
func isRevised(kind string) bool { return transcript.RecordedKind(kind) != kind }

// expectsOutdatedNotice reports whether a recorded step expects a notice about a mute or a permission regardless of the
// state of the user's device. The server may omit or replace that notice.
func expectsOutdatedNotice(s transcript.Step) (found bool) {
	if s.Dir == "<" && s.T > 0 {
		transcript.ForEachObject(s.Msg.V, func(m map[string]any) {
			for key, v := range m {
				text, _ := v.(string)
				found = found || key == "$notice" && isRevised(text) || outdatedText.MatchString(text)
			}
		})
	}
	return found
}

// withoutOutdatedNotices removes those steps, with the join and the leave of their senders. A later notice of such a
// sender may then have any sender.
func withoutOutdatedNotices(s *transcript.Script) *transcript.Script {
	kept, senders, rules := &transcript.Script{Header: s.Header}, findOutdatedSenders(s.Steps), quirks.Of(s.Dialect)
	for _, step := range s.Steps {
		isVisit := false
		if senders != nil && step.Dir == "<" {
			step.Msg.V = copyPattern(step.Msg.V)
			isVisit = replaceByAny(step.Msg.V, senders) && (namesNoticeSender(step.Msg.V) || rules.HangsUp(step.Msg.V))
		}
		if !isVisit && !expectsOutdatedNotice(step) {
			kept.Steps = append(kept.Steps, step)
		}
	}
	return kept
}

func namesNoticeSender(msg any) bool { return scalars(msg)[transcript.KeyOf(noticeSender)] }

// findOutdatedSenders returns the variables that are captured by a sender's join immediately before an outdated notice.
func findOutdatedSenders(steps []transcript.Step) (variables []any) {
	previous := map[string]any{} // by client
	for _, s := range steps {
		if expectsOutdatedNotice(s) && namesNoticeSender(previous[s.Who]) {
			transcript.ForEachObject(previous[s.Who], func(m map[string]any) {
				if name, ok := m["$cap"].(string); ok {
					variables = append(variables, name)
				}
			})
		}
		if s.Dir == "<" {
			previous[s.Who] = s.Msg.V
		}
	}
	return variables
}

// replaceByAny makes a pattern accept any value in place of some variables, and reports whether it had one of them.
func replaceByAny(pattern any, variables []any) (found bool) {
	transcript.ForEachObject(pattern, func(m map[string]any) {
		if slices.Contains(variables, m["$cap"]) || slices.Contains(variables, m["$ref"]) {
			clear(m)
			m["$any"], found = true, true
		}
	})
	return found
}

// replacesOutdatedNotice reports whether a frame may stand for one that withoutOutdatedNotices has removed.
func (t *trial) replacesOutdatedNotice(e *trialConn, x *receivedFrame) bool {
	if t.noticeSenders == nil {
		return false
	}
	if own, joined := e.quirks.Roster(x.value); own == nil && len(joined) == 1 && namesNoticeSender(x.value) {
		t.noticeSenders[transcript.KeyOf(joined[0])] = true
		return true
	}
	for value := range scalars(x.value) {
		if t.noticeSenders[value] && e.quirks.HangsUp(x.value) {
			return true
		}
	}
	kind := transcript.NoticeKind(e.quirks.Chat(x.value))
	return isRevised(kind) || kind == "notice.microphones.ended" || strings.HasPrefix(kind, "notice.forcedMute")
}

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

// withoutLostConsent converts a meeting in which a consent to a recording ends at the entry into a breakout room. Such a
// file has a notice of the exclusion on the way out and on the return, which the server does not send.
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

// findLostConsent returns the indexes of one client's obsolete steps. Only such a file excludes a participant who has
// not objected, immediately before the notice about the breakout room's own recording.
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

// withoutRanks converts a meeting that requires an order of its Spreed IDs. Dragoman accepts a call from either side.
func withoutRanks(s *transcript.Script) *transcript.Script {
	if len(newRanking(s).lower) == 0 {
		return s
	}
	s = &transcript.Script{Header: s.Header, Steps: slices.Clone(s.Steps)}
	for i := range s.Steps {
		msg := &s.Steps[i].Msg
		msg.V = copyPattern(msg.V)
		transcript.ForEachObject(msg.V, func(m map[string]any) {
			delete(m, "$above")
			delete(m, "$below")
		})
	}
	return s
}

// withEntries converts a script in which an admitted OpenTalk page enters the room without a request. The added
// enter_room has the line of the page's join_success.
func withEntries(s *transcript.Script) *transcript.Script {
	entries := findMissingEntries(s.Steps)
	if len(entries) == 0 {
		return s
	}
	complete := &transcript.Script{Header: s.Header}
	for i, step := range s.Steps {
		complete.Steps = append(append(complete.Steps, entries[i]...), step)
	}
	return complete
}

// findMissingEntries returns the requests, by the index of the step that they precede.
func findMissingEntries(steps []transcript.Step) map[int][]transcript.Step {
	entries := map[int][]transcript.Step{}
	isPage := map[string]bool{}
	acceptedAt := map[string]int{}
	for i, s := range steps {
		message, _ := s.Msg.V.(map[string]any)
		payload, _ := message["payload"].(map[string]any)
		switch {
		case s.Do == "dial":
			isPage[s.Who] = slices.Contains(s.Subprotocols, "opentalk-signaling-json-v1.0")
			delete(acceptedAt, s.Who)
		case payload["action"] == "enter_room":
			delete(acceptedAt, s.Who)
		case payload["message"] == "accepted" && isPage[s.Who]:
			acceptedAt[s.Who] = i
		case payload["message"] == "join_success" && acceptedAt[s.Who] > 0:
			first := i
			for first-1 > acceptedAt[s.Who] && steps[first-1].Dir == "<" { // other clients may have seen the entry earlier
				first--
			}
			request := map[string]any{"namespace": "control", "payload": map[string]any{"action": "enter_room"}}
			entry := transcript.Step{Line: s.Line, T: steps[first].T, Who: s.Who, Dir: ">", Msg: transcript.Value{Set: true, V: request}}
			entries[first] = append(entries[first], entry)
			delete(acceptedAt, s.Who)
		}
	}
	return entries
}

// showsLostName reports whether a step expects a known participant without a name, just after a Spreed client has
// reconnected. Some files show such a client without a name until its next Status, but the server keeps the name.
func (t *trial) showsLostName(e *trialConn, s *transcript.Step) bool {
	state, _ := resolve(s.Msg.V, t.vars).(map[string]any)
	name, isText := state["name"].(string)
	isKnown := state["state"] == "participant" && state["gone"] == nil && e.facts.Has("participant", lkview.Text(state, "id"))
	current := e.facts.NameOf(lkview.Text(state, "id"))
	if !isKnown || !isText || name == current {
		return false
	}
	return slices.ContainsFunc(t.script.Steps[:t.at], func(dial transcript.Step) bool {
		reconnects := dial.Dialect == "spreed" && dial.Resumes != "" && s.T-dial.T < raceTime
		return reconnects && transcript.ParticipantOf(dial.Who) == current
	})
}
