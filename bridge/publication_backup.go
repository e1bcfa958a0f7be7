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
func (pc *peerConn) receiveBackup(id PublicationID, src Source, mids []string) (bool, error) {
	st := pc.state
	st.mu.Lock()
	p := st.ownPubs[id.Backup()]
	st.mu.Unlock()
	if p == nil {
		return false, nil
	}
	if err := pc.Peer.Receive(id, src, mids...); err != nil {
		return true, err
	}
	st.mu.Lock()
	p.backup, p.resendGate = true, true
	st.mu.Unlock()
	st.updateGates(p)
	return true, nil
}

// onUndecodable requests the backup codec of a track that the client cannot play, or else reports the track.
func (st *sessionState) onUndecodable(e PeerUndecodable) {
	switch {
	case st.interceptUndecodable(e):
	case st.withholds(e.Pub):
		if st.reportUnplayable(ReportUnplayable{ID: e.Pub, Track: e.Track, Why: EncryptedTrack}) {
			st.markEncryptedReported(e.Track)
		}
	case e.Backup:
		_ = st.do(Want{ID: e.Pub, Layer: BackupLayer}) // if no backup arrives, the engine reports the track again
	default:
		st.reportUnplayable(ReportUnplayable{ID: e.Pub, Track: e.Track, Why: UnsupportedCodec, Codec: e.Codec})
	}
}

// backupsOf returns the backup codecs of a publication, by Track.
func (st *sessionState) backupsOf(pub PublicationID) [2]string {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.known.Value(pub).backups
}
