package replay

import (
	"slices"

	"dragoman/dialects/transcript"
)

// noticeSender is the name of the participant that joins only to send a notice.
const noticeSender = "Server"

// dropOutdatedNotices removes the steps for which transcript.ExpectsOutdatedNotice holds, with the join and the leave of
// their senders. A later notice of such a sender may then have any sender.
func (t *trial) dropOutdatedNotices() {
	if !slices.ContainsFunc(t.script.Steps, transcript.ExpectsOutdatedNotice) {
		return
	}
	script, senders := &transcript.Script{Header: t.script.Header}, findOutdatedSenders(t.script.Steps)
	for _, s := range t.script.Steps {
		isVisit := false
		if senders != nil && s.Dir == "<" {
			s.Msg.V = copyPattern(s.Msg.V)
			isVisit = replaceByAny(s.Msg.V, senders) && (namesNoticeSender(s.Msg.V) || t.quirks.HangsUp(s.Msg.V))
		}
		if !isVisit && !transcript.ExpectsOutdatedNotice(s) {
			script.Steps = append(script.Steps, s)
		}
	}
	t.script, t.noticeSenders = script, map[string]bool{}
}

func copyPattern(pattern any) any {
	data, _ := transcript.EncodeJSON(pattern) // it was decoded from JSON
	pattern, _ = transcript.DecodeJSON(data)
	return pattern
}

func namesNoticeSender(msg any) bool { return scalars(msg)[transcript.KeyOf(noticeSender)] }

// findOutdatedSenders returns the variables that are captured by a sender's join immediately before an outdated notice.
func findOutdatedSenders(steps []transcript.Step) (variables []any) {
	previous := map[string]any{} // by client
	for _, s := range steps {
		if transcript.ExpectsOutdatedNotice(s) && namesNoticeSender(previous[s.Who]) {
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

// replacesOutdatedNotice reports whether a frame may stand for one that dropOutdatedNotices has removed.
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
	return transcript.ReplacesOutdatedNotice(e.quirks.Chat(x.value))
}
