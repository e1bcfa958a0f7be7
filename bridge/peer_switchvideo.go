package bridge

import (
	"cmp"
	"slices"
)

// videoSwitch is the session's state for a peer with PeerOptions.SwitchVideo.
type videoSwitch struct {
	candidates []PublicationID // sent with video, in the order of Send
	codec      string          // PeerOptions.VideoCodec
	shown      PublicationID
	speaker    ParticipantID // the latest speaker who had a camera to show
	picture    PublicationID // replaces the candidates; see Session.ShowPicture
}

// videoState is the part of a publication that the choice of the video depends on.
type videoState struct {
	owner    ParticipantID
	source   Source
	live     bool
	hasAudio bool
}

// setVideoCandidate records whether a peer sends the video of a publication, and chooses the video again.
func (pc *peerConn) setVideoCandidate(pub PublicationID, on bool) {
	v := pc.video
	if v == nil {
		return
	}
	pc.state.mu.Lock()
	switch i := slices.Index(v.candidates, pub); {
	case on && i < 0:
		v.candidates = append(v.candidates, pub)
	case !on && i >= 0:
		v.candidates = slices.Delete(v.candidates, i, i+1)
	}
	pc.state.mu.Unlock()
	pc.state.switchVideos()
}

// followRoom updates the speakers and the switched videos after an event has been enforced.
func (st *sessionState) followRoom(e Event) {
	switch e := e.(type) {
	case Talking:
		st.setSpeaker(e.ID, e.On)
	case Left:
		st.setSpeaker(e.P.ID, false)
	case Published, PublicationChanged, Unpublished, Changed, PeerUndecodable:
	default:
		return
	}
	st.noteCameraEvent(e)
	st.switchVideos()
}

func (st *sessionState) setSpeaker(id ParticipantID, on bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.speakers = slices.DeleteFunc(st.speakers, func(o ParticipantID) bool { return o == id }); on {
		st.speakers = append(st.speakers, id)
	}
}

// loadSpeakers replaces the speakers with those of a snapshot.
func (st *sessionState) loadSpeakers(at Snapshot) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.speakers, st.cameras.stale = nil, true
	for _, p := range at.Participants {
		if p.Talking {
			st.speakers = append(st.speakers, p.ID)
		}
	}
}

// switchVideos chooses the video of each peer with PeerOptions.SwitchVideo.
func (st *sessionState) switchVideos() {
	type change struct {
		peer Peer
		pub  PublicationID
	}
	var changes []change
	st.mu.Lock()
	for _, pc := range st.peers {
		if pc.video == nil {
			continue
		}
		if pub := st.chooseVideo(pc); pub != pc.video.shown {
			pc.video.shown, changes = pub, append(changes, change{pc.Peer, pub})
		}
	}
	st.mu.Unlock()
	for _, c := range changes {
		_ = c.peer.ShowVideo(c.pub) // fails only if the peer is closed or has no video
	}
}

// chooseVideo returns the room picture, the newest shared screen, or else a camera: that of the speaker, the one that is
// shown, or the first. A speaker is replaced only after falling silent, so an interjection does not switch. The caller
// holds the mutex.
func (st *sessionState) chooseVideo(pc *peerConn) PublicationID {
	v := pc.video
	var screen, first, shown PublicationID
	cameras := map[ParticipantID]PublicationID{}
	v.candidates = slices.DeleteFunc(v.candidates, func(pub PublicationID) bool {
		_, sends := pc.sends[pub] // a lost permission ends subscriptions without a Drop
		return !sends
	})
	for _, pub := range st.filterByCodec(v) {
		known := st.known.Value(pub)
		switch state := known.video; {
		case !state.live || known.unplayable[Video] || st.denied[pub][Video] || pc.wishes[pub].NoMore:
		case state.source == Screen:
			screen = pub
		case pub == v.shown:
			shown, cameras[state.owner] = pub, pub
		default:
			first, cameras[state.owner] = cmp.Or(first, pub), cmp.Or(cameras[state.owner], pub)
		}
	}
	hasCamera := func(id ParticipantID) bool { return !cameras[id].IsZero() }
	stillSpeaks := hasCamera(v.speaker) && slices.Contains(st.speakers, v.speaker)
	if i := slices.IndexFunc(st.speakers, hasCamera); i >= 0 && !stillSpeaks {
		v.speaker = st.speakers[i]
	}
	return cmp.Or(v.picture, screen, cameras[v.speaker], shown, first)
}

// filterByCodec returns the live candidates that are known to have the peer's only codec, so that other video does not
// interrupt them. If there are none it returns all, and the engine finds out. The caller holds the mutex.
func (st *sessionState) filterByCodec(v *videoSwitch) []PublicationID {
	if v.codec == "" {
		return v.candidates
	}
	matching := slices.DeleteFunc(slices.Clone(v.candidates), func(pub PublicationID) bool {
		e := st.known.Value(pub)
		return !e.video.live || e.codecs[Video].Name != v.codec && e.backups[Video] != v.codec
	})
	if len(matching) == 0 {
		return v.candidates
	}
	return matching
}
