package bridge

// BackupLayer is the layer in Want and Wanted that stands for the backup codecs of a publication.
const BackupLayer = "backup"

// Backup returns the id under which the engine and the relays carry the backup encodings of a publication. Called on
// that id, it returns the publication's.
func (id PublicationID) Backup() PublicationID {
	id.uuid[len(id.uuid)-1] ^= 0xff
	return id
}

// clearBackupWishes removes the requests for the backup if next lacks one of the publication's tracks. Otherwise a
// request for the backup of the track's successor would change nothing, and the publisher would not be notified.
func (p *publication) clearBackupWishes(next Publication) {
	ended := func(t Track) bool { return p.State(t) != Absent && next.State(t) == Absent }
	if !ended(Audio) && !ended(Video) {
		return
	}
	for m, layer := range p.subscribers {
		if layer == BackupLayer {
			p.subscribers[m] = ""
		}
	}
}

// receiveBackup receives the backup encodings of one of the session's publications. It returns false if id is not
// such a backup. A backup shares the gates of its publication.
func (l *peerConn) receiveBackup(id PublicationID, src Source, mids []string) (bool, error) {
	h := l.state
	h.mu.Lock()
	f := h.ownPubs[id.Backup()]
	h.mu.Unlock()
	if f == nil {
		return false, nil
	}
	if err := l.Peer.Receive(id, src, mids...); err != nil {
		return true, err
	}
	h.mu.Lock()
	f.backup, f.resendGate = true, true
	h.mu.Unlock()
	h.updateGates(f)
	return true, nil
}

// onUndecodable requests the backup codec of a track that the client cannot play, or else reports the track.
func (h *sessionState) onUndecodable(e PeerUndecodable) {
	switch {
	case h.withholds(e.Pub):
		if h.reportUnplayable(ReportUnplayable{ID: e.Pub, Track: e.Track, Why: EncryptedTrack}) {
			h.markEncryptedReported(e.Track)
		}
	case e.Backup:
		_ = h.do(Want{ID: e.Pub, Layer: BackupLayer}) // if no backup arrives, the engine reports the track again
	default:
		h.reportUnplayable(ReportUnplayable{ID: e.Pub, Track: e.Track, Why: UnsupportedCodec, Codec: e.Codec})
	}
}

// backupsOf returns the backup codecs of a publication, by Track.
func (h *sessionState) backupsOf(pub PublicationID) [2]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.known[pub].encodings().backups
}
