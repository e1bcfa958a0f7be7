package replay

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// checkRun returns the first signs that the recorded meeting did not take place in a run. Learning from such a run
// would remove the expectation of success.
func checkRun(r *Report) (err error) {
	for _, problem := range []Problem{Refused, NoMedia, ExtraError, HangUp, ExtraParticipant, Leak, Promotion, Waiting} {
		if i := slices.IndexFunc(r.Findings, func(f Finding) bool {
			partial := f.gap != nil && f.gap.Partial
			return f.Problem == problem && f.Counts() && !partial
		}); i >= 0 {
			err = errors.Join(err, explainProblem(r, &r.Findings[i]))
		}
	}
	if err != nil {
		return err
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		if s := stepAt(r.Script, f.Line); f.Counts() && isMissingFrame(f, s) && isEssential(quirksFor(r, f), s.Msg.V) {
			return fmt.Errorf("the server does not repeat the recorded meeting: %w", r.failureOf(f))
		}
	}
	return nil
}

// quirksFor returns the rules for the client of a finding.
func quirksFor(r *Report, f *Finding) *quirks.Dialect {
	if f.Dialect != "" {
		return quirks.ForMeeting(f.Dialect)
	}
	return quirks.Of(r.Script.Dialect)
}

// stepAt returns the step of a line, or nil.
func stepAt(s *transcript.Script, line int) *transcript.Step {
	if i, ok := slices.BinarySearchFunc(s.Steps, line, func(s transcript.Step, line int) int { return s.Line - line }); ok {
		return &s.Steps[i]
	}
	return nil
}

// isMissingFrame reports whether a finding is about a step's frame that never arrived.
func isMissingFrame(f *Finding, s *transcript.Step) bool {
	return s != nil && f.Kind == transcript.Absent && f.Problem == "" && transcript.StepKind(s) == "hear" && len(f.Differences) == 0
}

// isEssential reports whether a pattern expects a response, SDP, chat, a notice, a join or a hang-up.
func isEssential(d *quirks.Dialect, pattern any) bool {
	f := d.Frame(pattern)
	own, announced := d.Roster(pattern)
	changesRoster := f.State == "" && len(own)+len(announced) > 0
	affectsCall := containsSDP(pattern) || d.HangsUp(pattern)
	return f.IsResponse() || affectsCall || changesRoster || d.Chat(pattern) != "" || containsNotice(pattern)
}

func containsNotice(pattern any) (found bool) {
	transcript.ForEachObject(pattern, func(m map[string]any) { found = found || m["$notice"] != nil })
	return found
}

// explainProblem returns the error for a finding. For a refusal it names the request and its likely causes.
func explainProblem(r *Report, f *Finding) error {
	failure, request := r.failureOf(f), requestBefore(r.Script, f)
	if f.gap != nil {
		return fmt.Errorf("the server sends no media: %w\nif the sender was muted throughout, add \"idle\":[%q] to the first line", failure, f.gap.name())
	}
	if f.Problem != Refused || request == nil {
		return fmt.Errorf("the server does not repeat the recorded meeting: %w", failure)
	}
	failure.Differences = nil // they only repeat the refusal
	name := stepTitle(request)
	if action := quirksFor(r, f).Action(request.Msg.V); action != "" {
		name = action
	}
	hints := ""
	for _, hint := range r.Hints {
		hints += "\n" + hint
	}
	if len(r.Unset) > 0 {
		hints += "\nno value was given for these secrets (use --secrets or --set NAME=VALUE): " + strings.Join(r.Unset, ", ")
	}
	return fmt.Errorf("the server refused a request that succeeded in the recording, after %s of line %d\n%w%s", name, request.Line, failure, hints)
}

// addHints adds a hint for each generated name in the request that a refusal responds to.
func (r *Report) addHints(refusal *Finding) {
	used := map[string]bool{}
	if request := requestBefore(r.Script, refusal); request != nil {
		request.ForEachVariable(func(name string, _ transcript.Role) { used[name] = true })
	}
	for _, s := range r.generated {
		hint := fmt.Sprintf("%q was replaced by a generated name; if it must exist on the server, pass --set %q to learn and replay", s.Like, s.As+"="+s.Like)
		isName := r.Script.Dialect != transcript.Meeting || s.As == transcript.RoomVariable
		if used[s.As] && isName {
			r.addHint(hint)
		}
	}
}

// requestBefore returns the last request of a finding's client up to the finding's line, or nil.
func requestBefore(script *transcript.Script, f *Finding) *transcript.Step {
	for i := range slices.Backward(script.Steps) {
		s := &script.Steps[i]
		isRequest := s.Dir == ">" || s.Do == "dial" || s.Do == "http"
		if s.Line <= f.Line && s.Who == f.Who && isRequest {
			return s
		}
	}
	return nil
}
