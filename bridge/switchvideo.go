package bridge

import (
	"cmp"
	"slices"
)

// A VideoSwitcher is an engine's Peer with PeerOptions.SwitchVideo. The session chooses the video, because it knows
// the speakers and the publications of all nodes; dialects do not use this interface.
type VideoSwitcher interface {
	// ShowVideo puts the video of a publication that Send has named on the peer's video m-line, starting at a key
	// frame. The zero id shows nothing.
	ShowVideo(pub PublicationID) error
}

// videoSwitch is the session's state for a peer with PeerOptions.SwitchVideo.
type videoSwitch struct {
	candidates []PublicationID // sent with video, in the order of Send
	shown      PublicationID
	speaker    ParticipantID // the latest speaker who had a camera to show
}

// videoState is the part of a publication that the choice of the video depends on.
type videoState struct {
	owner  ParticipantID
	source Source
	live   bool
}

// setVideoCandidate records whether a peer sends the video of a publication, and chooses the video again.
func (l *peerConn) setVideoCandidate(pub PublicationID, on bool) {
	v := l.video
	if v == nil {
		return
	}
	l.state.mu.Lock()
	switch i := slices.Index(v.candidates, pub); {
	case on && i < 0:
		v.candidates = append(v.candidates, pub)
	case !on && i >= 0:
		v.candidates = slices.Delete(v.candidates, i, i+1)
	}
	l.state.mu.Unlock()
	l.state.switchVideos()
}

// followRoom updates the speakers and the switched videos after an event has been enforced.
func (h *sessionState) followRoom(e Event) {
	switch e := e.(type) {
	case Talking:
		h.setSpeaker(e.ID, e.On)
	case Left:
		h.setSpeaker(e.P.ID, false)
	case Published, PublicationChanged, Unpublished, Changed, PeerUndecodable:
	default:
		return
	}
	h.switchVideos()
}

func (h *sessionState) setSpeaker(id ParticipantID, on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.speakers = slices.DeleteFunc(h.speakers, func(o ParticipantID) bool { return o == id }); on {
		h.speakers = append(h.speakers, id)
	}
}

// loadSpeakers replaces the speakers with those of a snapshot.
func (h *sessionState) loadSpeakers(at Snapshot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.speakers = nil
	for _, p := range at.Participants {
		if p.Talking {
			h.speakers = append(h.speakers, p.ID)
		}
	}
}

// switchVideos chooses the video of each peer with PeerOptions.SwitchVideo.
func (h *sessionState) switchVideos() {
	type change struct {
		peer Peer
		pub  PublicationID
	}
	var changes []change
	h.mu.Lock()
	for _, l := range h.peers {
		if l.video == nil {
			continue
		}
		if pub := h.chooseVideo(l); pub != l.video.shown {
			l.video.shown, changes = pub, append(changes, change{l.Peer, pub})
		}
	}
	h.mu.Unlock()
	for _, c := range changes {
		if engine, ok := c.peer.(VideoSwitcher); ok {
			_ = engine.ShowVideo(c.pub) // fails only if the peer is closed
		}
	}
}

// chooseVideo returns the newest shared screen, or else a camera: that of the speaker, the one that is shown, or the
// first. A speaker is replaced only after falling silent, so an interjection does not switch. The caller holds the
// mutex.
func (h *sessionState) chooseVideo(l *peerConn) PublicationID {
	v := l.video
	var screen, first, shown PublicationID
	cameras := map[ParticipantID]PublicationID{}
	v.candidates = slices.DeleteFunc(v.candidates, func(pub PublicationID) bool {
		_, sends := l.sends[pub] // a lost permission ends subscriptions without a Drop
		return !sends
	})
	for _, pub := range v.candidates {
		known := h.known[pub]
		switch state := known.encodings().video; {
		case !state.live || known.unplayable[Video] || h.denied[pub][Video] || l.wishes[pub].NoMore:
		case state.source == Screen:
			screen = pub
		case pub == v.shown:
			shown, cameras[state.owner] = pub, pub
		default:
			first, cameras[state.owner] = cmp.Or(first, pub), cmp.Or(cameras[state.owner], pub)
		}
	}
	hasCamera := func(id ParticipantID) bool { return !cameras[id].IsZero() }
	stillSpeaks := hasCamera(v.speaker) && slices.Contains(h.speakers, v.speaker)
	if i := slices.IndexFunc(h.speakers, hasCamera); i >= 0 && !stillSpeaks {
		v.speaker = h.speakers[i]
	}
	return cmp.Or(screen, cameras[v.speaker], shown, first)
}
