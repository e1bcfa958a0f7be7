package replay

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

var (
	// mediaMessage matches the names of requests, events, states and fields that need tracks.
	mediaMessage = regexp.MustCompile(`(?i)media|publi|track|mute|subscri|screen|^stream$|^watch$|^Bye$`)
	mediaNotice  = regexp.MustCompile(`(?i)mute|microphone|screen|camera|audio|video|call|spreed`)
	restricting  = regexp.MustCompile(`(?i)mute|screen`) // the omitted requests that can change permissions
	capturing    = regexp.MustCompile(`"\$cap":"([^"]+)"`)
	referring    = regexp.MustCompile(`"\$ref":"([^"]+)"|\$\{([^}]+)}`)
)

// WithoutMedia returns a copy of a meeting whose clients neither publish nor subscribe, and the lines that it omits. The
// remaining steps accept any media in a participant's state. They check the permissions for media until the first omitted
// mute. It returns another script unchanged, unless that has media.
//
// Some peer connections remain, because the membership depends on them: LiveKit's data channel, NkMEDIA's publishing
// session, and the calls of a Spreed client that loses its connection.
func WithoutMedia(script *transcript.Script) (reduced *transcript.Script, omitted []int, err error) {
	if script.Dialect != transcript.Meeting {
		hasMedia := func(s transcript.Step) bool { return s.Do == "media" || s.T > 0 && containsSDP(s.Msg.V) }
		if slices.ContainsFunc(script.Steps, hasMedia) {
			return nil, nil, errors.New("this transcript of one dialect cannot be played without its media: record the meeting with dragoman tap")
		}
		return script, nil, nil
	}
	f := newMediaFilter(script)
	reduced = &transcript.Script{Header: script.Header}
	for _, s := range script.Steps {
		if f.dialects[s.Who] == "nkmedia" {
			f.keepSessionID(&s)
		}
		whole := transcript.Stringify(s)
		if subjectOf(s.Msg.V) != "" {
			s.Msg.V = withAnyMedia(s.Msg.V, !f.hasOmittedMute)
		}
		kept := transcript.Stringify(s)
		if f.omits(&s, kept) {
			omitted, kept = append(omitted, s.Line), ""
		} else {
			reduced.Steps = append(reduced.Steps, s)
		}
		for _, capture := range capturing.FindAllStringSubmatch(whole, -1) {
			f.lost[capture[1]] = !strings.Contains(kept, capture[0])
		}
	}
	return reduced, omitted, nil
}

// mediaFilter finds the steps of a meeting that depend on media. It must see them in order.
type mediaFilter struct {
	dialects map[string]string          // by client
	rules    map[string]*quirks.Dialect // by client
	lost     map[string]bool            // the variables that only omitted steps capture
	unsaid   map[string]bool            // the texts of omitted chat messages
	calling  map[string]bool            // the Spreed participants whose calls remain
	users    map[string]string          // the login of an NkMEDIA client, as JSON
	sessions map[string]bool            // by such a login: true if a session remains, false if all so far are omitted
	renamed  map[string]string          // the variable of keepSessionID, by the recorded pattern as JSON
	latest   map[string]string          // such a variable by client, until the client's own publisher state captures the ID
	states   map[string]string          // the last pattern, by client and subject
	requests []*transcript.Step         // the latest omitted ones
	acted    float64                    // the recorded time of a user's last omitted action

	hasOmittedMute bool // the permissions may now differ from the recorded ones
}

func newMediaFilter(script *transcript.Script) *mediaFilter {
	f := &mediaFilter{
		dialects: map[string]string{}, rules: map[string]*quirks.Dialect{}, lost: map[string]bool{}, unsaid: map[string]bool{},
		states: map[string]string{}, calling: map[string]bool{}, users: map[string]string{}, sessions: map[string]bool{},
		renamed: map[string]string{}, latest: map[string]string{},
	}
	for i, s := range script.Steps {
		if s.Do == "dial" {
			f.dialects[s.Who], f.rules[s.Who] = s.Dialect, quirks.ForMeeting(s.Dialect)
		}
		if f.dialects[s.Who] == "spreed" && (s.Resumes != "" || s.Abrupt && absence(script, i) > mediaTime) {
			f.calling[transcript.ParticipantOf(s.Who)] = true
		}
	}
	return f
}

// keepsCall reports whether a step starts or ends a call that remains.
func (f *mediaFilter) keepsCall(s *transcript.Step) bool {
	isCall := s.Hangs != "" || containsSDP(s.Msg.V) || f.rules[s.Who].Action(s.Msg.V) == "Bye"
	return isCall && f.calling[transcript.ParticipantOf(s.Who)]
}

// omits reports whether a step depends on media. text is the step as JSON.
func (f *mediaFilter) omits(s *transcript.Step, text string) bool {
	switch {
	case f.rules[s.Who] == nil:
	case f.keepsCall(s):
		return f.usesLostVariable(text)
	case s.Do == "media":
		if s.Publish != "" {
			f.acted = s.T
		}
		return true
	case !s.Msg.Set:
	case s.Dir == ">":
		return f.omitsRequest(s, text)
	case s.Dir == "<":
		return f.usesLostVariable(text) || f.isMediaResult(s) || f.needsOmittedSession(s)
	}
	return false
}

func (f *mediaFilter) omitsRequest(s *transcript.Step, text string) bool {
	rules := f.rules[s.Who]
	omit := f.usesLostVariable(text) || f.isMediaRequest(s)
	if f.dialects[s.Who] == "nkmedia" {
		f.trackSessions(s, omit)
	}
	said, _ := rules.Says(s.Msg.V)
	f.unsaid[said] = omit && said != ""
	if omit {
		f.requests = append(f.requests[max(0, len(f.requests)-lookahead):], s)
		f.hasOmittedMute = f.hasOmittedMute || restricting.MatchString(rules.Action(s.Msg.V))
	}
	if omit && !rules.IsRoutine(s.Msg.V) {
		f.acted = s.T
	}
	return omit
}

// trackSessions follows the requests of an NkMEDIA client.
func (f *mediaFilter) trackSessions(s *transcript.Step, isOmitted bool) {
	switch lkview.Text(s.Msg.V, "subclass") + "/" + lkview.Text(s.Msg.V, "cmd") {
	case "user/login":
		f.users[s.Who] = transcript.Stringify(objectAt(s.Msg.V, "data")["user"])
	case "session/create":
		f.sessions[f.users[s.Who]] = f.sessions[f.users[s.Who]] || !isOmitted
	}
}

// keepSessionID lets an NkMEDIA client capture the ID of its publishing session from the response, and use it later. A
// recording takes the ID from another client's stream if that has arrived first, but that step is omitted.
func (f *mediaFilter) keepSessionID(s *transcript.Step) {
	msg, _ := s.Msg.V.(map[string]any)
	data := objectAt(msg, "data")
	key := "session_id"
	if s.Dir == "<" && data["answer"] == nil {
		key = "obj_id" // as in an event
	}
	recorded := transcript.Stringify(data[key])
	replace := func(operator string) {
		msg, data = maps.Clone(msg), maps.Clone(data)
		s.Msg.V, msg["data"], data[key] = msg, data, map[string]any{operator: f.renamed[recorded]}
	}
	switch {
	case s.Dir == "<" && data["answer"] != nil && f.usesLostVariable(recorded):
		name := "session_of_line_" + strconv.Itoa(s.Line)
		f.renamed[recorded] = name
		if _, isTemplate := data[key].(string); isTemplate {
			f.latest[s.Who] = name
		}
		replace("$cap")
	case f.renamed[recorded] != "":
		replace("$ref")
	case msg["state"] == "publisher" && f.latest[s.Who] != "" && transcript.Stringify(msg["name"]) == f.users[s.Who]:
		if captured := objectAt(msg, "id")["$cap"]; captured != nil {
			f.renamed[transcript.Stringify(transcript.MatcherOf("$ref", captured))] = f.latest[s.Who]
			delete(f.latest, s.Who)
		}
	}
}

// needsOmittedSession reports whether an NkMEDIA client expects the state of an NkMEDIA user who so far only listens.
// That protocol announces a user with the first session.
func (f *mediaFilter) needsOmittedSession(s *transcript.Step) bool {
	state, _ := s.Msg.V.(map[string]any)
	remains, hasSession := f.sessions[transcript.Stringify(state["id"])]
	return f.dialects[s.Who] == "nkmedia" && hasSession && !remains
}

func (f *mediaFilter) usesLostVariable(text string) bool {
	return slices.ContainsFunc(referring.FindAllStringSubmatch(text, -1), func(m []string) bool { return f.lost[m[1]+m[2]] })
}

func (f *mediaFilter) isMediaRequest(s *transcript.Step) bool {
	rules := f.rules[s.Who]
	switch f.dialects[s.Who] {
	case "nkmedia":
		return lkview.Text(objectAt(s.Msg.V, "data"), "type") == "listen"
	case "livekit":
		return rules.IsRoutine(s.Msg.V) || mediaMessage.MatchString(rules.Action(s.Msg.V))
	}
	return s.Channel != "" || containsSDP(s.Msg.V) || mediaMessage.MatchString(rules.Action(s.Msg.V))
}

func (f *mediaFilter) isMediaResult(s *transcript.Step) bool {
	rules := f.rules[s.Who]
	switch frame := rules.Frame(s.Msg.V); {
	case frame.IsResponse():
		return slices.ContainsFunc(f.requests, func(r *transcript.Step) bool { return r.Who == s.Who && hasRequestID(r.Msg.V, frame) })
	case quirks.ExpectedNotice(s.Msg.V) != "":
		return f.acted > 0 && s.T-f.acted < raceTime && mediaNotice.MatchString(quirks.ExpectedNotice(s.Msg.V))
	case frame.State != "":
		return f.repeatsState(s) || mediaMessage.MatchString(frame.Kind) || strings.HasSuffix(lkview.Text(s.Msg.V, "name"), screenSuffix)
	case frame.Name == "chat":
		return f.unsaid[rules.Chat(s.Msg.V)]
	default:
		return containsSDP(s.Msg.V) || mediaMessage.MatchString(frame.Name)
	}
}

// repeatsState reports whether a state without its media equals the client's previous one.
func (f *mediaFilter) repeatsState(s *transcript.Step) bool {
	key, state := s.Who+" "+subjectOf(s.Msg.V), strings.ReplaceAll(transcript.Stringify(withAnyMedia(s.Msg.V, false)), `"$cap"`, `"$ref"`)
	previous := f.states[key]
	f.states[key] = state
	return state == previous
}

// withAnyMedia returns a copy of a state's pattern without the fields about media.
func withAnyMedia(pattern any, keepPermissions bool) any {
	object, ok := pattern.(map[string]any)
	if !ok {
		return pattern
	}
	out := make(map[string]any, len(object))
	for key, member := range object {
		switch {
		case keepPermissions && (key == "can" || key == "permission"):
			out[key] = member
		case mediaPath.MatchString(key) || mediaMessage.MatchString(key):
			out["$rest"] = true
		default:
			out[key] = withAnyMedia(member, keepPermissions)
		}
	}
	return out
}
