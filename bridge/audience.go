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
	case p.Audience == nil || p.Owner == id:
		return true
	case t == Video:
		return slices.Contains(p.Audience.Video, id)
	}
	return slices.Contains(p.Audience.Audio, id)
}

func (a *Audience) equal(b *Audience) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.Equal(a.Audio, b.Audio) && slices.Equal(a.Video, b.Video)
}

// deniedTracks marks, by Track, the tracks of a publication that a session may not receive.
type deniedTracks [2]bool

// restrict pauses the denied tracks in a wish.
func (d deniedTracks) restrict(w LayerWish) LayerWish {
	w.Silent, w.NoMore = w.Silent || d[Audio], w.NoMore || d[Video]
	return w
}

// applyAudience pauses or resumes the tracks of a publication on all peers that send it. A denied
// track stays negotiated, so it resumes in every dialect without a new offer.
func (h *sessionState) applyAudience(pub Publication) {
	h.denyTracks(pub.ID, deniedTracks{!pub.Allows(h.self, Audio), !pub.Allows(h.self, Video)})
}

func (h *sessionState) denyTracks(pub PublicationID, denied deniedTracks) {
	h.mu.Lock()
	if h.denied[pub] == denied {
		h.mu.Unlock()
		return
	}
	h.denied[pub] = denied
	if denied == (deniedTracks{}) {
		delete(h.denied, pub)
	}
	wishes := map[*peerConn]LayerWish{}
	for _, l := range h.peers {
		if _, sends := l.sends[pub]; sends {
			wishes[l] = denied.restrict(l.wishes[pub])
		}
	}
	h.mu.Unlock()
	for l, w := range wishes {
		_ = l.Peer.Prefer(pub, w) // fails only if the peer no longer sends the publication
	}
}

// applyAudiences applies the audiences and stores the codecs of all publications in a snapshot.
func (h *sessionState) applyAudiences(at Snapshot) {
	for _, pub := range at.Publications {
		h.rememberCodecs(pub)
		h.applyAudience(pub)
	}
	h.loadSpeakers(at)
	h.switchVideos()
}

// forgetAudience evicts the entries of a publication that has ended. A peer that still sends it is paused, because
// the stream may continue in another room.
func (h *sessionState) forgetAudience(pub PublicationID) {
	h.mu.Lock()
	delete(h.known, pub)
	sends := h.subs[pub] > 0
	if !sends {
		delete(h.denied, pub)
	}
	h.mu.Unlock()
	if sends {
		h.denyTracks(pub, deniedTracks{true, true})
	}
}

// Prefer passes a wish to the engine, restricted to the tracks that this participant may receive.
func (l *peerConn) Prefer(pub PublicationID, w LayerWish) error {
	l.state.mu.Lock()
	if _, sends := l.sends[pub]; sends {
		l.wishes[pub] = w
	}
	w = l.state.denied[pub].restrict(w)
	l.state.mu.Unlock()
	defer l.state.switchVideos()
	return l.Peer.Prefer(pub, w)
}

// pauseDenied pauses the denied tracks of a publication before the peer starts to send it. The
// engine accepts a wish only for a known publication, so that is first added without tracks.
func (l *peerConn) pauseDenied(pub PublicationID) error {
	l.state.mu.Lock()
	denied := l.state.denied[pub]
	_, sends := l.sends[pub]
	l.state.mu.Unlock()
	if sends || denied == (deniedTracks{}) {
		return nil
	}
	if err := l.Peer.Send(pub, SendOptions{NoAudio: true, NoVideo: true}); err != nil {
		return err
	}
	return l.Peer.Prefer(pub, denied.restrict(LayerWish{}))
}
