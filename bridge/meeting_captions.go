package bridge

import (
	"cmp"
	"slices"
	"unicode/utf8"
)

// MaxCaption is the maximum size of a caption's text, in bytes.
const MaxCaption = 16 << 10

// Caption is the event that carries transcribed speech to the participants who may hear the speaker. The room does not
// store it. Its slices are shared and must not be modified.
type Caption struct {
	ID      UUID          // set by the room
	From    ParticipantID // the agent; only a service may name another than itself
	Speaker ParticipantID // may have left; zero if unknown
	Name    string        // the speaker's
	Segment string        // identifies an utterance of the speaker
	Text    string        // the whole utterance so far; empty if Packet adds nothing to it
	Final   bool
	InChat  bool // a final text is also posted as the agent's chat message, if the chat's rules allow that

	To      []ParticipantID // if not empty, other clients do not receive the caption
	Private bool            // the agent has chosen To, so the caption is not recorded

	// Packet is the original message, for clients of the agent's dialect. It has details that applications rely on.
	Packet []byte
	Lossy  bool // Packet was sent without retransmission

	Remote bool   // set by the room: the caption has crossed a federation
	Server string // the server from which this installation's federation has imported it; may be empty
}

func (Caption) key() string { return "" }

func (c Caption) size() int { return len(c.Text) + len(c.Packet) + len(c.To)*len(UUID{}) }

// IsSentence reports whether the caption has the final text of an utterance.
func (c Caption) IsSentence() bool { return c.Final && c.Text != "" }

func (c Caption) textWithName() string {
	if c.Name == "" {
		return c.Text
	}
	return c.Name + ": " + c.Text
}

// asChat returns the agent's chat message for a participant or, for the zero ID, the room.
func (c Caption) asChat(to ParticipantID) Say {
	say := Say{ID: NewMessageID(), To: to, Text: c.Text, Attrs: map[string]string{AttrTranscription: "true"}}
	if c.Speaker != c.From {
		say.Text = c.textWithName()
	}
	return say
}

// SendCaption is the command that distributes a caption. It requires SendingData, and dialects accept it only from
// agents. It returns NotFound if the speaker is in the waiting room or in another room of the meeting.
type SendCaption struct {
	Caption Caption
	Paced   bool // the sender accepts backpressure; see IsCongested
}

func (c SendCaption) check() error {
	e := c.Caption
	tooLong := len(e.Text) > MaxCaption || len(e.Packet) > MaxText || len(e.Segment) > MaxName || len(e.Name) > MaxName
	switch {
	case tooLong:
		return Errorf(BadRequest, "the caption is too long")
	case !utf8.ValidString(e.Text):
		return Errorf(BadRequest, "the caption is not UTF-8")
	case e.Private && len(e.To) == 0:
		return Errorf(NotFound, "the caption's recipient is not in the room")
	}
	return nil
}

func (c SendCaption) apply(r *room, m *member) error {
	if err := cmp.Or(m.checkPermission(SendingData), c.check()); err != nil {
		return err
	}
	e, agent := c.Caption, m
	if m.isService() {
		agent = cmp.Or(r.members.byID[e.From], m)
	}
	v, err := r.findVoice(e.Speaker, agent)
	if err != nil || r.isCaptionedHere(e, agent, v) {
		return err
	}
	e.ID, e.From, e.Name, e.Remote = NewUUID(), agent.ID, cmp.Or(v.speaker.Name, e.Name), m.IsRemote()
	reads := func(o *member) bool {
		understands := e.Text != "" || o.Dialect == m.Dialect
		return understands && o.In.IsZero() && e.isAddressedTo(o) && r.mayHear(o, v)
	}
	if c.Paced {
		if err := r.members.chargePaced(m, e.size(), false, reads); err != nil {
			return err
		}
	}
	e.InChat = e.InChat && e.IsSentence() && r.postCaption(agent, e, reads)
	r.broadcastIf(e, reads)
	return nil
}

// isCaptionedHere reports whether a remote agent's caption would repeat that of the room's own caption agent. Both
// installations of a federated meeting may have dispatched one.
func (r *room) isCaptionedHere(c Caption, agent *member, v voice) bool {
	hearsSpeaker := func(m *member) bool { return m.grant.Captions && !m.waiting && m.In.IsZero() && r.mayHear(m, v) }
	return agent.IsRemote() && !c.Private && c.Speaker != agent.ID && slices.ContainsFunc(r.agents.members, hearsSpeaker)
}

// isAddressedTo applies Caption.To. The federation gets all captions, even its own, because it passes them on.
func (c Caption) isAddressedTo(m *member) bool {
	if m.isService() {
		return !c.Private || m.IsRemote()
	}
	return m.ID != c.From && (len(c.To) == 0 || slices.Contains(c.To, m.ID))
}

// postCaption sends a caption to the chat of its readers, and reports whether the chat has accepted it.
func (r *room) postCaption(agent *member, c Caption, reads func(*member) bool) (posted bool) {
	public := c.asChat(ParticipantID{})
	for _, o := range r.members.order {
		mayChat := o != agent && !o.waiting && o.In.IsZero() && o.Kind != Recorder // recorders ignore AttrTranscription
		switch {
		case !mayChat:
		case !reads(o):
			public.Except = append(public.Except, o.ID)
		case c.Private && !o.Kind.Hidden():
			posted = c.asChat(o.ID).apply(r, agent) == nil || posted
		}
	}
	if c.Private {
		return posted
	}
	return public.apply(r, agent) == nil
}

// voice holds the state that decides who may hear a speaker.
type voice struct {
	speaker Participant
	streams []Publication
	written bool // the text is the agent's own, and it sends no audio
}

// findVoice also covers a speaker who has left or stopped publishing, because a caption arrives after the speech.
func (r *room) findVoice(id ParticipantID, agent *member) (v voice, err error) {
	m := r.members.byID[id]
	if m == nil {
		if i := slices.IndexFunc(r.gone, func(d Departed) bool { return d.P.ID == id }); i >= 0 {
			v.speaker = r.gone[i].P
		}
	} else if v.speaker = m.Participant; m.waiting || !m.In.IsZero() {
		return v, Errorf(NotFound, "the speaker is not in this room")
	}
	v.streams = r.findAudio(id)
	v.written = m == agent && len(v.streams) == 0
	return v, nil
}

// maxEndedAudio is the number of ended streams whose audience a room still applies to captions.
const maxEndedAudio = 16

// noteEndedAudio stores the last state of a stream that is losing its audio.
func (r *room) noteEndedAudio(p Publication) {
	if p.Audio != Absent {
		r.endedAudio = append(r.endedAudio[max(0, len(r.endedAudio)+1-maxEndedAudio):], p)
	}
}

// findAudio returns a participant's microphones, or else its screens with audio, or else its last stream with audio.
func (r *room) findAudio(owner ParticipantID) []Publication {
	var bySource [2][]Publication
	for _, p := range r.pubOrder {
		if p.Owner == owner && p.Audio != Absent {
			bySource[p.Source] = append(bySource[p.Source], p.Publication)
		}
	}
	for _, streams := range bySource {
		if len(streams) > 0 {
			return streams
		}
	}
	for _, p := range slices.Backward(r.endedAudio) {
		if p.Owner == owner {
			return []Publication{p}
		}
	}
	return nil
}

// mayHear reports whether a member may receive all streams of a voice.
func (r *room) mayHear(m *member, v voice) bool {
	switch {
	case m.ID == v.speaker.ID:
		return true
	case !m.Can.Has(Subscribing) && !v.written:
		return false
	case m.isFromSiteOf(v.speaker): // its own server decides
		return true
	case v.speaker.IsRemote() && !v.crossesTo(m), m.Kind == Recorder && !r.info().Records(v.speaker):
		return false
	}
	return !slices.ContainsFunc(v.streams, func(p Publication) bool { return !r.mayReceiveAudio(m, v.speaker, p) })
}

func (r *room) mayReceiveAudio(m *member, owner Participant, p Publication) bool {
	if m.isRecordingService() {
		return p.Audio != ForceMuted && r.info().mayProduce(m.products()|files, owner, p)
	}
	return p.Audio != ForceMuted && p.Allows(m.ID, Audio)
}

// isFromSiteOf reports whether one installation's federation has connected both participants to this room.
func (m *member) isFromSiteOf(p Participant) bool {
	return m.Attrs[AttrVia] != "" && m.Attrs[AttrVia] == p.Attrs[AttrVia] && m.Attrs[AttrSites] == p.Attrs[AttrSites]
}

// crossesTo applies this room's rules to a remote speaker, whom an agent on its own server hears regardless of them.
func (v voice) crossesTo(m *member) bool {
	maySpeak := v.written || v.speaker.Can.Has(PublishAudio)
	return maySpeak && (m.Kind.Hidden() || m.IsRemote() || AllowsViewer(v.speaker.Attrs[AttrViewers], m.ViewerName()))
}
