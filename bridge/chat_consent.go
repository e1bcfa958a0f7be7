package bridge

import "context"

// The chat commands for clients that have no request for consent. Federated servers exchange answers in this form.
const (
	ChatConsentYes = consentWord + " yes"
	ChatConsentNo  = consentWord + " no"
)

// ConsentWords maps the arguments of /consent in other languages, in lower case, to their answers.
type ConsentWords map[string]Consent

func (w ConsentWords) parse(args string) Consent {
	switch word := normalizeKeyword(args); word {
	case "yes":
		return ConsentYes
	case "no":
		return ConsentNo
	default:
		return w[word]
	}
}

// ChatConsent reports whether a chat message is the command /consent, for a dialect that also stores the answer itself.
// An unknown argument gives ConsentUnknown, and so does a consent that applies only to another server's recording.
func (s *Session) ChatConsent(text string) (answer Consent, isCommand bool) {
	line := parseCommandLine(text)
	if line.word != consentWord {
		return ConsentUnknown, false
	}
	answer = s.state.local.cfg.ConsentWords.parse(line.args)
	if v := s.state.loadCommandView(); answer == ConsentYes && v.federated && !v.recording {
		return ConsentUnknown, true
	}
	return answer, true
}

// ConfirmAnswers makes the session reply to every /consent. By default it omits the reply if the answer changes a running
// recording, because the dialect then sends a new notice of that recording to the chat.
func (s *Session) ConfirmAnswers() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.commands.confirmsAnswers = true
}

// answerConsent runs the chat command /consent.
func (st *sessionState) answerConsent(ctx context.Context, line commandLine) (Notice, error) {
	return st.loadCommandView().answerConsent(st.local.cfg.ConsentWords.parse(line.args), func(c Command) error {
		err := sessionLink{st}.routeCommand(ctx, c)
		if set, ok := c.(SetConsent); ok && err == nil {
			st.mu.Lock()
			defer st.mu.Unlock()
			st.commands.applyAnswer(set) // the next command may precede the event
		}
		return err
	})
}

// answerConsent applies an answer with do, and returns the reply.
func (v commandView) answerConsent(answer Consent, do func(Command) error) (Notice, error) {
	if v.federated {
		return v.answerFederated(answer, do)
	}
	if answer == ConsentUnknown {
		return JoinNotices(Sentences, NewNotice("command.notUnderstood"), v.describeConsent()), nil
	}
	if answer == ConsentYes && v.remote && !v.recording { // it may be meant for another server's recording
		return v.describeConsent(), nil
	}
	if err := do(SetConsent{Consent: answer}); err != nil {
		return Notice{}, err
	}
	was := v
	v.applyAnswer(SetConsent{Consent: answer})
	if changed := v.isRecorded() != was.isRecorded() || v.isStreamed() != was.isStreamed(); changed && !v.confirmsAnswers {
		return Notice{}, nil
	}
	return v.describeConsent(), nil
}

func (v *commandView) applyAnswer(c SetConsent) {
	v.consent, v.standing.Agreed = c.resolve(v.room(), v.self())
}

func (v commandView) room() Info {
	return Info{Settings: Settings{Consent: v.rule}, Recording: v.recording, Stream: v.stream}
}

func (v commandView) self() Participant {
	return Participant{Consent: v.consent, Shows: v.shows, Stream: v.standing}
}

func (v commandView) isRecorded() bool { return v.room().Records(v.self()) }

func (v commandView) isStreamed() bool { return v.room().WillStream(v.self()) }

// DescribeStream returns the notice that tells a participant of a streamed room whether it is included.
func DescribeStream(included bool) Notice {
	if included {
		return NewNotice("notice.stream.included")
	}
	return NewNotice("notice.stream.excluded")
}

// describeConsent states whether the sender is recorded and streamed, and how to change that.
func (v commandView) describeConsent() Notice {
	var n Notice
	switch {
	case v.isRecorded():
		n = NewNotice("notice.recording.included")
	case v.room().IsRecorded():
		n = NewNotice("notice.recording.excluded")
	case v.recording:
	case v.remote:
		n = NewNotice("command.consent.askedLater")
	case v.consent == ConsentNo:
		n = NewNotice("command.consent.objected")
	case v.consent == ConsentYes:
		n = NewNotice("command.consent.agreed")
	default:
		n = NewNotice("command.consent.undecided")
	}
	if v.room().IsStreamed() {
		n = JoinNotices(Sentences, n, DescribeStream(v.isStreamed()))
	}
	if v.remote {
		return n.AsRemote()
	}
	return n
}
