package bridge

import "slices"

// MaxAudience is the number of participants that an Audience may list for each track.
const MaxAudience = DefaultMax

// Audience lists the only participants that may receive the tracks of a publication. They need not
// be in the room yet. An Audience is shared and must not be modified.
type Audience struct{ Audio, Video []ParticipantID }

// Allows reports whether a participant may receive a track. The owner always may.
func (p Publication) Allows(id ParticipantID, t Track) bool {
	switch {
	case slices.Contains(p.Except, id):
		return false
	case p.Audience == nil || p.Owner == id:
		return true
	case t == Video:
		return slices.Contains(p.Audience.Video, id)
	}
	return slices.Contains(p.Audience.Audio, id)
}

// IsPrivateCall reports whether the publication belongs to a private call, given the features of its owner.
func (p Publication) IsPrivateCall(owner Features) bool {
	return p.Audience != nil && owner.Has(PrivateCalls)
}

// NoteTalking reports a speaker of a private call, of whom the room sends no event. The session then shows that camera as video.
func (s *Session) NoteTalking(e Talking) {
	s.state.followRoom(e)
	s.state.updateCameras()
}

// Equal reports whether two audiences are the same. Either may be nil.
func (a *Audience) Equal(b *Audience) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.Equal(a.Audio, b.Audio) && slices.Equal(a.Video, b.Video)
}

// deniedTracks marks, by Track, the tracks of a publication that a session may not receive.
type deniedTracks [2]bool

// restrict pauses the denied tracks in a wish. A mix contains no denied track.
func (d deniedTracks) restrict(w LayerWish) LayerWish {
	w.Silent, w.NoMore = w.Silent || d[Audio] && len(w.Mix) == 0, w.NoMore || d[Video]
	return w
}

// applyAudience pauses or resumes the tracks of a publication on all peers that send it. A denied
// track stays negotiated, so it resumes in every dialect without a new offer.
func (st *sessionState) applyAudience(pub Publication) {
	st.denyTracks(pub.ID, deniedTracks{!st.isInAudience(pub, Audio), !st.isInAudience(pub, Video)})
	st.updateMixes(pub.Owner)
}

func (st *sessionState) denyTracks(pub PublicationID, denied deniedTracks) {
	st.mu.Lock()
	if st.denied[pub] == denied {
		st.mu.Unlock()
		return
	}
	st.denied[pub] = denied
	if denied == (deniedTracks{}) {
		delete(st.denied, pub)
	}
	var changes []wishChange
	for _, pc := range st.peers {
		if _, sends := pc.sends[pub]; sends {
			changes = append(changes, wishChange{pc.Peer, pub, pc.restrictWish(pub, pc.wishes[pub])})
		}
	}
	st.mu.Unlock()
	applyWishes(changes)
}

// wishChange is a call of the engine's Prefer that waits until the session's mutex is released.
type wishChange struct {
	peer Peer
	pub  PublicationID
	wish LayerWish
}

func applyWishes(changes []wishChange) {
	for _, c := range changes {
		_ = c.peer.Prefer(c.pub, c.wish) // fails only if the peer no longer sends the publication
	}
}

// applyAudiences applies the audiences and stores the codecs of all publications in a snapshot.
func (st *sessionState) applyAudiences(at Snapshot) {
	st.mu.Lock()
	st.listedAs = at.Self.ListedAs
	st.mu.Unlock()
	st.recordable.loadCallers(at.Participants)
	for _, pub := range at.Publications {
		st.rememberCodecs(pub)
		st.applyAudience(pub)
	}
	st.loadSpeakers(at)
	st.switchVideos()
}

// forgetAudience evicts the entries of a publication that has ended. A peer that still sends it is paused, because
// the stream may continue in another room.
func (st *sessionState) forgetAudience(pub PublicationID) {
	st.mu.Lock()
	defer st.updateMixes(st.known.Value(pub).video.owner)
	st.known.Delete(pub)
	sends := st.subs[pub] > 0
	if !sends {
		delete(st.denied, pub)
	}
	st.mu.Unlock()
	if sends {
		st.denyTracks(pub, deniedTracks{true, true})
	}
}

// Prefer passes a wish to the engine, restricted to the tracks that this participant may receive.
func (pc *peerConn) Prefer(pub PublicationID, w LayerWish) error {
	pc.state.mu.Lock()
	if _, sends := pc.sends[pub]; sends {
		pc.wishes[pub] = w
	}
	w = pc.restrictWish(pub, w)
	pc.state.mu.Unlock()
	pc.scheduleCameraUpdate()
	defer pc.state.switchVideos()
	return pc.Peer.Prefer(pub, w)
}

// pauseDenied pauses the denied tracks of a publication before the peer starts to send it. The
// engine accepts a wish only for a known publication, so that is first added without tracks.
func (pc *peerConn) pauseDenied(pub PublicationID) error {
	pc.state.mu.Lock()
	denied := pc.state.denied[pub]
	_, sends := pc.sends[pub]
	pc.state.mu.Unlock()
	if sends || denied == (deniedTracks{}) {
		return nil
	}
	if err := pc.Peer.Send(pub, SendOptions{NoAudio: true, NoVideo: true}); err != nil {
		return err
	}
	return pc.Peer.Prefer(pub, denied.restrict(LayerWish{}))
}
